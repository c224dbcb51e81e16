// A web site on one connection of node-redis, with its tests, which start a worker. PLANTED names a regression.
const { fork } = require("node:child_process");
const { randomInt, randomUUID } = require("node:crypto");
const { once } = require("node:events");
const http = require("node:http");
const { createClient } = require("redis");

const { PLANTED, REDIS_URL } = process.env;
const cache = createClient({ url: REDIS_URL });
const WORDS = "red blue green warm light small wool shoes coat lamp table chair desk sofa for kids garden cheap".split(" ");
const times = (length, make) => Array.from({ length }, (_, index) => make(index));
const pick = (all) => all[randomInt(all.length)];

async function cached(key, seconds) {
  if ((await cache.get(key)) === null) await cache.setEx(key, seconds, "r".repeat(300));
}

async function page({ number, session, address, text, filter }) {
  await cache.multi().incr(`rate:${address}`).expire(`rate:${address}`, 600).exec();
  await cache.get(`session:${session}`);
  const ids = times(10, (place) => (number * 7 + place) % 300);
  const keys = ids.map((id) => `item:${id}`);
  if (PLANTED === "loop") for (const key of keys) await cache.get(key);
  else await cache.mGet(keys);
  await Promise.all(ids.map((id) => cache.hGet(`stock:${id}`, "left")));
  await cached(`search:${text}`, PLANTED === "short_ttl" ? 180 : 1800);
  await cached(`list:${JSON.stringify(PLANTED === "nonce" ? { ...filter, request: randomUUID() } : filter)}`, 600);
  await cache.lPush("views", String(number));
}

async function visit(url, visitor) {
  const group = () => pick(["beef", "a", "cafe", "fe", randomInt(256).toString(16), randomInt(65536).toString(16)]);
  const request = {
    session: randomUUID(),
    address: `2001:db8:${times(1 + randomInt(4), group).join(":")}::${group()}`,
    text: [WORDS[visitor], ...times(randomInt(4), () => pick(WORDS))].join(" "),
    filter: { tag: WORDS[visitor], [pick(["sort", "group"])]: pick(WORDS), page: randomInt(9) },
  };
  await cache.setEx(`session:${request.session}`, 1800, "s".repeat(80));
  for (let click = 0; click < 3; click++) {
    const body = JSON.stringify({ ...request, number: visitor * 3 + click });
    await (await fetch(url, { method: "POST", body })).text();
  }
}

async function tests() {
  const worker = once(fork(__filename), "exit");
  for (let id = 0; id < 300; id++) await cache.setEx(`item:${id}`, 600, "i".repeat(200));
  await Promise.all(times(300, (id) => cache.hSet(`stock:${id}`, "left", "5")));
  const server = http.createServer(async (request, response) => {
    await page(JSON.parse(Buffer.concat(await request.toArray())));
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  for (let test = 0; test < 3; test++) await Promise.all(times(4, (place) => visit(url, test * 4 + place)));
  await cache.lPush("views", "end");
  await worker;
}

async function work() {
  for (;;) {
    const view = await cache.brPop("views", 0.1);
    if (view?.element === "end") return;
    const keys = view ? times(10, (place) => `related:${view.element}:${place}`) : [];
    if (PLANTED === "no_pipeline") for (const key of keys) await cache.incr(key);
    else await Promise.all(keys.map((key) => cache.incr(key)));
  }
}

cache
  .connect()
  .then(process.send ? work : tests)
  .then(() => process.exit());
