// A BullMQ worker and a producer, whose jobs have priorities, delays and retries. The argument is the server's URL.
const { Queue, Worker } = require("bullmq");

const JOBS = 30;

async function main() {
  const url = new URL(process.argv[2]);
  const connection = { host: url.hostname, port: Number(url.port) };
  const queue = new Queue("mail", { connection });
  const work = async (job) => {
    if (job.data.number % 7 === 0 && job.attemptsMade === 0) throw new Error("try again");
    await job.updateProgress(50);
    return "sent";
  };
  const worker = new Worker("mail", work, { connection, concurrency: 3 });
  let completed = 0;
  const done = new Promise((resolve) => worker.on("completed", () => ++completed === JOBS && resolve()));
  await worker.waitUntilReady();
  for (let number = 0; number < JOBS; number++) {
    const options = { attempts: 2, priority: number % 3, delay: number % 10 === 0 ? 20 : 0, removeOnComplete: number % 2 ? true : 5 };
    await queue.add("welcome", { number, text: "x".repeat(200) }, options);
    await queue.getJob(String(number));
  }
  await done;
  await queue.getJobCounts();
  await worker.close();
  await queue.close();
}

main();
