// One caller of ioredis' cluster client with its default settings: what does an application notice when a node is lost?
//
//     node client_libraries.cjs PORT KEY
//
// The calls and the output are those of client_libraries.py.

const { setTimeout: sleep } = require("node:timers/promises");
const { Cluster } = require("ioredis");

const PERIOD_MS = 250;

async function main(port, key) {
  const cluster = new Cluster([{ host: "127.0.0.1", port: Number(port) }]);
  cluster.on("error", () => {});
  await cluster.ping();
  let isWanted = true;
  process.stdin.resume().on("end", () => {
    isWanted = false;
    // Without any node, ioredis would wait for ever.
    setTimeout(() => process.exit(1), 60_000).unref();
  });

  let acknowledged = 0;
  const result = { errors: 0, longest_call_s: 0, longest_delay_s: 0 };
  let due = performance.now();
  do {
    await sleep(Math.max(0, due - performance.now()));
    const sent = performance.now();
    try {
      await cluster.incr(key);
      acknowledged++;
    } catch {
      result.errors++;
    }
    const end = performance.now();
    result.longest_call_s = Math.max(result.longest_call_s, (end - sent) / 1000);
    result.longest_delay_s = Math.max(result.longest_delay_s, (end - due) / 1000);
    due += PERIOD_MS;
  } while (isWanted);
  result.duplicates = Number(await cluster.get(key)) - acknowledged;
  console.log(JSON.stringify(result));
  cluster.disconnect();
}

main(...process.argv.slice(2));
