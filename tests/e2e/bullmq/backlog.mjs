// For tests/kit/large_data. All forms write the number of jobs in the end, and fail after an error.
//   node backlog.mjs HOST PORT add JOBS BYTES     adds jobs of this size; `add-named` gives them UUIDs
//   node backlog.mjs HOST PORT work SECONDS BYTES completes such jobs with five workers, until the queue is empty at most
import { randomBytes, randomUUID } from 'node:crypto';
import { Queue, Worker } from 'bullmq';

const [host, port, action, amount, bytes] = process.argv.slice(2);
const connection = { host, port: Number(port), maxRetriesPerRequest: null, retryStrategy: () => fail('disconnected') };
let jobs = 0;

function fail(problem) {
  console.error(problem);
  process.exit(1);
}

async function check(job) {
  if (job.data.text.length !== Number(bytes)) fail(`job ${job.id} has wrong data`);
}

if (action.startsWith('add')) {
  const queue = new Queue('backlog', { connection }).on('error', fail);
  while (jobs < Number(amount)) {
    const length = Math.min(50, Number(amount) - jobs);
    const opts = () => ({ removeOnComplete: 100, jobId: action === 'add' ? undefined : randomUUID() });
    const job = () => ({ name: 'check', data: { text: randomBytes(bytes / 2).toString('hex') }, opts: opts() });
    jobs += (await queue.addBulk(Array.from({ length }, job))).length;
  }
} else {
  const workers = Array.from({ length: 5 }, () =>
    new Worker('backlog', check, { connection, concurrency: 4 }).on('error', fail).on('completed', () => jobs++),
  );
  await new Promise((resolve) => {
    let timer;
    for (const worker of workers) worker.once('completed', () => (timer ??= setTimeout(resolve, amount * 1000)));
    workers[0].on('drained', resolve);
  });
  await Promise.all(workers.map((worker) => worker.close()));
}
process.stdout.write(`${jobs}\n`, () => process.exit(0));
