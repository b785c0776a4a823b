import { createInterface } from "node:readline";

/** Takes each step that the test asks for, and returns their number. */
export async function takeSteps(take) {
  let count = 0;
  for await (const line of createInterface({ input: process.stdin })) {
    await take(Number(line));
    console.log(line);
    count++;
  }
  return count;
}

export const upTo = (last) => Array.from({ length: last + 1 }, (_, number) => number);
