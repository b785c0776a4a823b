// node produce.mjs HOST PORT: adds a job for each number that it reads, and writes its ID. It ends at the first failure.
import { createInterface } from 'node:readline';
import { Queue } from 'bullmq';

const [host, port] = process.argv.slice(2);
const queue = new Queue('queue', { connection: { host, port: Number(port), maxRetriesPerRequest: 0 } });
queue.on('error', () => {});

for await (const line of createInterface({ input: process.stdin })) {
  const job = await queue.add('double', { number: Number(line) }, { attempts: 5, backoff: { type: 'fixed', delay: 200 } });
  console.log(job.id);
}
process.exit(0);
