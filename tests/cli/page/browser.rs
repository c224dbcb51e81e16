//! Drives a headless chromium through the DevTools protocol, with the events of a real mouse, finger and keyboard.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use serde_json::{Value, json};

const PATIENCE: Duration = Duration::from_secs(60);

pub(super) struct Browser {
    process: Child,
    messages: Receiver<Value>,
    /// The events that have arrived and that nobody has waited for.
    events: Vec<Value>,
    session: Option<Value>,
    calls: u64,
    downloads: PathBuf,
}

fn chromium() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    let names = ["chromium", "chromium-browser", "google-chrome"];
    let mut files =
        std::env::split_paths(&path).flat_map(|place| names.map(|name| place.join(name)));
    files.find(|file| file.is_file())
}

impl Browser {
    /// Returns `None` if chromium is not installed. Its profile and its downloads go into `folder`.
    pub(super) fn start(folder: &Path) -> Option<Self> {
        let Some(chromium) = chromium() else {
            println!("SKIPPED: the pages in a browser; install chromium");
            return None;
        };
        // Chromium reads commands from the descriptor 3, and answers on 4.
        let mut process = Command::new("sh")
            .args([
                "-c",
                r#"exec "$0" "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1"#,
            ])
            .arg(chromium)
            .args([
                "--headless",
                "--disable-gpu",
                "--remote-debugging-pipe",
                "--hide-scrollbars",
            ])
            .args([
                "--disable-background-networking",
                "--disable-component-update",
                "--no-first-run",
            ])
            // Chromium does not start as root with its sandbox.
            .args(
                rustix::process::geteuid()
                    .is_root()
                    .then_some("--no-sandbox"),
            )
            .arg(format!(
                "--user-data-dir={}",
                folder.join("profile").display()
            ))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let (sender, messages) = mpsc::channel();
        let answers = BufReader::new(process.stdout.take().unwrap())
            .split(0)
            .map_while(Result::ok);
        std::thread::spawn(move || {
            let mut answers = answers.map_while(|text| serde_json::from_slice(&text).ok());
            answers.try_for_each(|message| sender.send(message))
        });
        let mut browser = Self {
            process,
            messages,
            events: Vec::new(),
            session: None,
            calls: 0,
            downloads: folder.join("downloads"),
        };
        let downloads = json!({ "behavior": "allow", "downloadPath": browser.downloads, "eventsEnabled": true });
        browser.call("Browser.setDownloadBehavior", downloads);
        let tab = browser.call("Target.createTarget", json!({ "url": "about:blank" }));
        let attached = browser.call(
            "Target.attachToTarget",
            json!({ "targetId": tab["targetId"], "flatten": true }),
        );
        browser.session = Some(attached["sessionId"].clone());
        for domain in ["Page", "Runtime", "Log"] {
            browser.call(&format!("{domain}.enable"), json!({}));
        }
        Some(browser)
    }

    fn send(&mut self, method: &str, parameters: Value) -> std::io::Result<()> {
        self.calls += 1;
        let mut call = json!({ "id": self.calls, "method": method });
        call["params"] = parameters;
        if let Some(session) = &self.session {
            call["sessionId"] = session.clone();
        }
        self.process
            .stdin
            .as_mut()
            .unwrap()
            .write_all(format!("{call}\0").as_bytes())
    }

    fn call(&mut self, method: &str, parameters: Value) -> Value {
        self.send(method, parameters).unwrap();
        let id = self.calls;
        let answer = self.wait(|message| message["id"] == id);
        assert!(answer["error"].is_null(), "{method}: {answer}");
        answer["result"].clone()
    }

    fn wait(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Value {
        loop {
            if let Some(at) = self.events.iter().position(&is_wanted) {
                return self.events.remove(at);
            }
            let message = self.messages.recv_timeout(PATIENCE);
            self.events.push(message.expect("chromium answers"));
        }
    }

    pub(super) fn open(&mut self, page: &Path) {
        self.events
            .retain(|event| event["method"] != "Page.loadEventFired");
        self.call(
            "Page.navigate",
            json!({ "url": format!("file://{}", page.display()) }),
        );
        self.wait(|event| event["method"] == "Page.loadEventFired");
    }

    /// Sets the width of a window that is 1,000 pixels high.
    pub(super) fn resize(&mut self, width: u32) {
        let screen =
            json!({ "width": width, "height": 1000, "deviceScaleFactor": 1, "mobile": false });
        self.call("Emulation.setDeviceMetricsOverride", screen);
        // The page learns of its new size with the next frame.
        self.evaluate("new Promise((done) => requestAnimationFrame(() => done()))");
    }

    /// Returns the value of a JavaScript expression. The content security policy does not apply to it.
    pub(super) fn evaluate(&mut self, script: &str) -> Value {
        let script = json!({ "expression": script, "returnByValue": true, "awaitPromise": true });
        let result = self.call("Runtime.evaluate", script.clone());
        assert!(result["exceptionDetails"].is_null(), "{script}: {result}");
        result["result"]["value"].clone()
    }

    /// Scrolls to the element that a JavaScript expression gives, and returns its centre.
    pub(super) fn centre(&mut self, element: &str) -> [f64; 2] {
        let centre = self.evaluate(&format!(
            "{{ const one = {element}; one.scrollIntoView({{ block: 'center' }}); const box = one.getBoundingClientRect();
               [box.left + box.width / 2, box.top + box.height / 2] }}"
        ));
        serde_json::from_value(centre).unwrap()
    }

    /// Pastes into a new field, as a user would, and returns its text.
    pub(super) fn paste(&mut self) -> String {
        self.evaluate("document.body.appendChild(document.createElement('textarea')).focus()");
        self.call(
            "Input.dispatchKeyEvent",
            json!({ "type": "keyDown", "commands": ["paste"] }),
        );
        serde_json::from_value(self.evaluate("document.activeElement.value")).unwrap()
    }

    pub(super) fn hover(&mut self, [x, y]: [f64; 2]) {
        self.call(
            "Input.dispatchMouseEvent",
            json!({ "type": "mouseMoved", "x": x, "y": y }),
        );
    }

    pub(super) fn click(&mut self, element: &str) {
        let [x, y] = self.centre(element);
        for kind in ["mousePressed", "mouseReleased"] {
            let event = json!({ "type": kind, "x": x, "y": y, "button": "left", "clickCount": 1 });
            self.call("Input.dispatchMouseEvent", event);
        }
    }

    pub(super) fn drag(&mut self, from: [f64; 2], to: [f64; 2]) {
        for (kind, [x, y]) in [
            ("mousePressed", from),
            ("mouseMoved", to),
            ("mouseReleased", to),
        ] {
            let event = json!({ "type": kind, "x": x, "y": y, "button": "left", "clickCount": 1 });
            self.call("Input.dispatchMouseEvent", event);
        }
    }

    pub(super) fn touch(&mut self, [x, y]: [f64; 2]) {
        for (kind, fingers) in [
            ("touchStart", json!([{ "x": x, "y": y }])),
            ("touchEnd", json!([])),
        ] {
            self.call(
                "Input.dispatchTouchEvent",
                json!({ "type": kind, "touchPoints": fingers }),
            );
        }
    }

    pub(super) fn press(&mut self, key: &str) {
        self.call(
            "Input.dispatchKeyEvent",
            json!({ "type": "keyDown", "key": key }),
        );
    }

    /// Clicks on an element, and returns the file that is downloaded under this name.
    pub(super) fn download(&mut self, element: &str, name: &str) -> Vec<u8> {
        self.click(element);
        self.wait(|event| {
            event["method"] == "Browser.downloadProgress" && event["params"]["state"] == "completed"
        });
        std::fs::read(self.downloads.join(name)).unwrap()
    }

    /// Returns the exceptions, dialogs and violations of the content security policy so far.
    pub(super) fn complaints(&self) -> Vec<&Value> {
        let kinds = [
            "Runtime.exceptionThrown",
            "Log.entryAdded",
            "Page.javascriptDialogOpening",
        ];
        let events = self.events.iter();
        events
            .filter(|event| kinds.iter().any(|kind| event["method"] == *kind))
            .collect()
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        self.session = None;
        let _ = self.send("Browser.close", json!({}));
        // The messages end when chromium has ended, and no longer writes into its profile.
        while self.messages.recv_timeout(PATIENCE).is_ok() {}
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
