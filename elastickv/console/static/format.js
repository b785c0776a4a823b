// Figures and bytes as text. Everything is inserted into the page as text, never as HTML.

const utf8 = new TextDecoder("utf-8", {fatal: true});
const escapes = {"\n": "\\n", "\r": "\\r", "\t": "\\t"};
const escaped = (character) => escapes[character] ?? `\\u{${character.codePointAt(0).toString(16)}}`;

/** The characters of a string with one character for each byte, or null if it is not UTF-8. */
export function decoded(data) {
  try {
    return utf8.decode(Uint8Array.from(data, (character) => character.charCodeAt(0)));
  } catch {
    return null;
  }
}

/** Readable text for a string with one character for each byte. Characters that cannot be seen are escaped, also those
 * that would change the direction of the text around them. */
export function readable(data, keepLines = false) {
  const text = decoded(data);
  if (text === null) {
    return data.replace(/[^ -~]/g, (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`);
  }
  return text.replace(keepLines ? /(?![\n\t\u200d])[\p{Cc}\p{Cf}]/gu : /(?!\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, escaped);
}

/** What the user has typed, with one character for each byte. */
export const encoded = (text) =>
  Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");

export function hex(data) {
  const lines = [];
  for (let at = 0; at < data.length; at += 16) {
    const part = data.slice(at, at + 16);
    const bytes = Array.from(part, (character) => character.charCodeAt(0).toString(16).padStart(2, "0")).join(" ");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${bytes.padEnd(47)}  ${part.replace(/[^ -~]/g, ".")}`);
  }
  return lines.join("\n");
}

export const count = (value) => Math.round(value).toLocaleString("en");
export const plural = (number, noun, several = `${noun}s`) => `${count(number)} ${number === 1 ? noun : several}`;

export function rate(perSecond) {
  if (perSecond >= 10000) return `${(perSecond / 1000).toFixed(1)} k`;
  return perSecond === 0 || perSecond >= 10 ? count(perSecond) : perSecond.toFixed(1);
}

export function size(bytes) {
  for (const [unit, value] of [["TB", 1e12], ["GB", 1e9], ["MB", 1e6], ["kB", 1e3]]) {
    if (bytes >= value) return `${(bytes / value).toFixed(bytes < 10 * value ? 1 : 0)} ${unit}`;
  }
  return `${bytes} B`;
}

/** A latency. */
export function span(seconds) {
  if (seconds == null) return "–";
  if (seconds < 0.001) return `${(seconds * 1e6).toFixed(0)} µs`;
  if (seconds < 1) return `${(seconds * 1000).toFixed(seconds < 0.01 ? 1 : 0)} ms`;
  return `${seconds.toFixed(seconds < 10 ? 1 : 0)} s`;
}

/** A time of hours or days, such as an age. */
export function age(seconds) {
  for (const [unit, value] of [["day", 86400], ["hour", 3600], ["minute", 60]]) {
    if (seconds >= value) return plural(Math.floor(seconds / value), unit);
  }
  return plural(Math.max(0, Math.floor(seconds)), "second");
}

export const clock = (unixSeconds) => new Date(unixSeconds * 1000).toLocaleTimeString("en-GB");
export const moment = (unixSeconds) =>
  new Date(unixSeconds * 1000).toLocaleString("en-GB", {dateStyle: "medium", timeStyle: "medium"});
