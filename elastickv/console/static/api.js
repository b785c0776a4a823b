// Requests to the node that has served this page. No other address is ever contacted.

import {post} from "./session.js";

export class Refused extends Error {
  constructor(answer, status) {
    super(answer.error);
    Object.assign(this, answer, {status});
  }
}

/** Call a request of `elastickv/console/server.py`. Throws Refused, or an Error when the node does not answer. */
export async function call(name, parameters = {}) {
  const response = await post(name, parameters);
  const answer = await response.json().catch(() => ({error: `${response.status} ${response.statusText}`}));
  if (!response.ok) throw new Refused(answer, response.status);
  return answer;
}

/** Execute Redis commands. Arguments and replies have one character for each byte; an error is `{error}`. */
export const redis = (database, ...commands) =>
  call("redis", {database, commands: commands.map((words) => words.map(String))});

/** Execute one Redis command. Throws an Error if Redis returns one. */
export async function ask(database, ...words) {
  const [reply] = await redis(database, words);
  if (reply?.error) throw new Error(reply.error);
  return reply;
}
