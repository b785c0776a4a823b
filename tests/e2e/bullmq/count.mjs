// node count.mjs HOST PORT: writes the number of workers that BullMQ sees through this node.
import { Queue } from 'bullmq';

const [host, port] = process.argv.slice(2);
const queue = new Queue('queue', { connection: { host, port: Number(port) } });
console.log(await queue.getWorkersCount());
await queue.close();
