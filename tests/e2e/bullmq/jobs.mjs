// node jobs.mjs HOST PORT COUNT: adds and completes jobs, for tests/bench/applications/bullmq.py.
//
// Ten requests of a web server add jobs at the same time, each waiting for its reply. Two workers run five jobs each.
// The options are those that BullMQ recommends for production: retries, and a limit for the finished jobs that it keeps.
import { randomUUID } from 'node:crypto';
import { Queue, Worker } from 'bullmq';

const PRODUCERS = 10;
const WORKERS = 2;
const CONCURRENCY = 5;
const KEPT = 100;

const [host, port, count] = [process.argv[2], Number(process.argv[3]), Number(process.argv[4])];
const name = `mail-${randomUUID().slice(0, 8)}`;
const connection = { host, port, maxRetriesPerRequest: null, retryStrategy: () => fail('the connection was lost') };

function fail(problem) {
  console.error(problem);
  process.exit(1);
}

const defaultJobOptions = {
  attempts: 3,
  backoff: { type: 'exponential', delay: 1000 },
  removeOnComplete: KEPT,
  removeOnFail: 1000,
};
const queue = new Queue(name, { connection, defaultJobOptions }).on('error', fail);

const runs = new Uint32Array(count);
const allCompleted = Promise.withResolvers();
let added = 0;
let completed = 0;

async function send(job) {
  runs[job.data.user]++;
  return { sent: true, to: job.data.to };
}

async function produce() {
  while (added < count) {
    const user = added++;
    await queue.add('welcome', { user, to: `user${user}@example.com`, subject: 'Welcome', locale: 'en' });
  }
}

const workers = Array.from({ length: WORKERS }, () =>
  new Worker(name, send, { connection, concurrency: CONCURRENCY })
    .on('error', fail)
    .on('failed', (job, error) => fail(error))
    .on('completed', () => ++completed === count && allCompleted.resolve()),
);
await Promise.all([...Array.from({ length: PRODUCERS }, produce), count && allCompleted.promise]);

const left = await queue.getJobCountByTypes('waiting', 'active', 'delayed', 'failed');
const kept = await queue.getCompletedCount();
const wrong = runs.filter((times) => times !== 1).length;
if (wrong || left || kept !== Math.min(count, KEPT)) {
  fail(`${wrong} jobs did not run once, ${left} are not completed, and ${kept} completed ones are kept`);
}
await Promise.all(workers.map((worker) => worker.close()));
await queue.obliterate();
process.stdout.write(`${count} jobs were done once\n`, () => process.exit(0));
