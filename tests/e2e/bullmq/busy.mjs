// node busy.mjs HOST PORT: adds and runs jobs as fast as it can, with at most 200 in the queue. Writes a line for each
// error, and one with the number of completed jobs every second.
import { Queue, Worker } from 'bullmq';

const [host, port] = process.argv.slice(2);
const connection = { host, port: Number(port), maxRetriesPerRequest: null };
const report = (error) => console.log('error', error.message);
const queue = new Queue('busy', { connection }).on('error', report);
let added = 0;
let completed = 0;
let proceed = () => {};

const worker = new Worker('busy', async (job) => job.data.number * 2, { connection, concurrency: 8 });
worker.on('error', report).on('completed', () => {
  completed++;
  proceed();
});
(await queue.client).on('close', () => console.log('error', 'disconnected'));
setInterval(() => console.log('completed', completed), 1000);
process.on('SIGTERM', () => process.exit(0));

for (;;) {
  while (added - completed >= 200) await new Promise((resolve) => (proceed = resolve));
  const jobs = Array.from({ length: 10 }, () => ({
    name: 'double',
    data: { number: added++ },
    opts: { removeOnComplete: 1000 },
  }));
  await queue.addBulk(jobs).catch(report);
}
