import { isoTime } from "../../backups/replay/history.ts";
import { readBatchTime } from "../../engine/executor/batch.ts";
import type { LoggedCommand } from "../../engine/executor/logged-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Entry } from "../../raft/types.ts";
import { quoted } from "../../remote/escape.ts";
import { json } from "./print-json.ts";

interface ShownEntry {
  readonly entry: Entry;
  readonly wallMs: number;
  /** Undefined if there is only one shard. */
  readonly shard: number | undefined;
}

/** Formats log entries for `kvorum dump-log`. */
export interface LogLines {
  /** Returns the line for one command of an entry, or for an entry without commands. */
  entry(shown: ShownEntry, command?: LoggedCommand): string;
  /** Returns the marker line printed before an entry that overwrites the log from `index` onward. */
  truncated(index: number): string;
}

/** The text format shows at most this many bytes of an argument. */
const shownBytesMax = 64;

/** The text format: `42 3 commands 2030-01-02T03:04:05.678Z [0] "SET" "greeting" "hello"`. */
export const textLines: LogLines = {
  entry: entryText,
  truncated: (index) => `# the log was truncated from ${index} on`,
};

/** The JSON Lines format, with arguments in full. Bytes that are not UTF-8 become { "base64": … }. */
export const jsonLines: LogLines = {
  entry: entryJson,
  truncated: (index) => `{"truncated":${index}}`,
};

function entryText({ entry, wallMs, shard }: ShownEntry, command?: LoggedCommand): string {
  const { index, term, payload } = entry;
  const head = `${shard === undefined ? "" : `${shard}:`}${index} ${term} ${kindOf(entry)}`;
  if (!hasTime(entry)) return payload.length === 0 ? head : `${head} (${payload.length} bytes)`;
  const dated = `${head} ${isoTime(wallMs)}`;
  return command === undefined ? dated : `${dated} ${commandText(command)}`;
}

function entryJson({ entry, wallMs, shard }: ShownEntry, command?: LoggedCommand): string {
  const { index, term, payload } = entry;
  const fields = [`"index":${index},"term":${term},"kind":"${kindOf(entry)}"`];
  if (shard !== undefined) fields.unshift(`"shard":${shard}`);
  if (hasTime(entry)) {
    const timeMs = readBatchTime(payload);
    fields.push(`"time":"${isoTime(timeMs)}"`);
    if (wallMs !== timeMs) fields.push(`"wallTime":"${isoTime(wallMs)}"`);
  } else if (payload.length > 0) fields.push(`"payload":{"base64":"${payload.toString("base64")}"}`);
  if (command !== undefined) fields.push(commandFields(command));
  return `{${fields.join(",")}}`;
}

/** The name of the entry's kind in `entryKinds`. */
function kindOf({ kind }: Entry): string {
  return Object.entries(entryKinds).find(([, number]) => number === kind)![0];
}

function hasTime({ kind }: Entry): boolean {
  return kind === entryKinds.commands || kind === entryKinds.time;
}

function commandText({ db, words, watched }: LoggedCommand): string {
  const shown = [`[${db}]`, ...words.map(shortened)];
  if (watched.length > 0) shown.push("if", watched.map(conditionText).join(" and "));
  return shown.join(" ");
}

/** Formats a WATCH condition: `[0] "key" is absent` or `[0] "key" has revision 7`. */
function conditionText({ db, key, revision }: LoggedCommand["watched"][number]): string {
  return `[${db}] ${shortened(key)} ${revision === 0 ? "is absent" : `has revision ${revision}`}`;
}

function commandFields({ db, words, watched }: LoggedCommand): string {
  const command = `"db":${db},"command":${json(words)}`;
  if (watched.length === 0) return command;
  const conditions = watched.map(
    ({ db, key, revision }) => `{"db":${db},"key":${json(key)},"revision":${revision}}`,
  );
  return `${command},"watched":[${conditions.join(",")}]`;
}

function shortened(bytes: Buffer): string {
  if (bytes.length <= shownBytesMax) return quoted(bytes);
  let end = shownBytesMax;
  // Do not cut within a UTF-8 character.
  while (end > shownBytesMax - 3 && (bytes[end]! & 0xc0) === 0x80) end--;
  return `${quoted(bytes.subarray(0, end))}… (${bytes.length} bytes)`;
}
