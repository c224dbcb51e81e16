#!/usr/bin/env bash
# Renews the recording of the live view and the picture of a report in docs/. Run it on an idle machine.
# It needs VHS (conda-forge has it), Chromium and the font DejaVu Sans Mono.
set -euo pipefail
cd "$(dirname "$0")/.."

cargo build --release --locked
docs=$PWD/docs
example=$PWD/reports/example
PATH=$PWD/target/release:$PATH
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
cd "$scratch"

# Few frames keep the file small, and leave the processors to the run.
cat >live-view.tape <<'TAPE'
Output live-view.gif
Set FontFamily "DejaVu Sans Mono"
Set FontSize 14
Set Width 900
Set Height 520
Set Padding 12
Set Framerate 5
Set CursorBlink false
Type "cachebench run cluster_failover.yaml"
Enter
Wait+Screen@60s /Report:/
Sleep 6s
TAPE

# Chromium refuses to start its sandbox as root, and the pages are our own.
VHS_NO_SANDBOX=true vhs --quiet live-view.tape
cp live-view.gif "$docs"
chromium --headless --no-sandbox --hide-scrollbars --window-size=1100,1000 --screenshot="$docs/report.png" "file://$example/report.html"
