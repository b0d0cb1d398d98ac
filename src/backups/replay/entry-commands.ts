import { limits } from "../../base/limits.ts";
import { batchHeaderBytes } from "../../engine/executor/batch.ts";
import { type LoggedCommand, loggedCommands } from "../../engine/executor/logged-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Entry } from "../../raft/types.ts";
import type { History } from "./history.ts";
import { readAllEntries } from "./read-entries.ts";

/** Lists the commands of one entry, including those whose parts are in earlier entries. */
export async function commandsOf(history: History, { index, payload }: Entry): Promise<LoggedCommand[]> {
  const reader = new EntryCommands();
  if (payload.includes("\nJOIN\r")) {
    // The last snapshot may have been taken between two parts.
    const start = history.bases.filter(({ meta }) => meta.index < index).at(-2);
    for await (const batch of readAllEntries(history, start?.meta.index ?? 0, index - 1))
      for (const entry of batch)
        if (entry.kind === entryKinds.commands) for (const _ of reader.read(entry.payload));
  }
  return [...reader.read(payload)];
}

/** Lists the commands of consecutive entries. A command that was logged in parts follows its KVORUM JOIN. */
export class EntryCommands {
  /** The commands whose parts are arriving, by ID. Each is assembled as the payload of an entry. */
  readonly #partial = new Map<string, { readonly payload: Buffer; length: number }>();

  *read(payload: Buffer): Generator<LoggedCommand> {
    for (const command of loggedCommands(payload)) {
      yield command;
      const { db, words } = command;
      if (words.length < 3 || !words[0]!.equals(internalPrefix)) continue;
      const [action, id] = [String(words[1]), String(words[2])];
      if (action === "PART") this.#addPart(id, words);
      if (action !== "JOIN" && action !== "ABORT") continue;
      const joined = this.#partial.get(id);
      this.#partial.delete(id);
      if (action === "ABORT" || joined === undefined || joined.length < joined.payload.length) continue;
      joined.payload[batchHeaderBytes] = db;
      yield* loggedCommands(joined.payload);
    }
  }

  #addPart(id: string, words: readonly Buffer[]): void {
    const [headroom, total = 0, offset = 0] = words.slice(3, 6).map((word) => Number(String(word)));
    // With headroom, only a single argument is split, and KVORUM JOIN contains the rest of the command.
    if (headroom !== 0) return;
    if (offset === 0 && !this.#partial.has(id)) {
      this.#evictFor(total);
      this.#partial.set(id, { payload: Buffer.alloc(commandAt + total), length: commandAt });
    }
    const command = this.#partial.get(id);
    if (command?.length === commandAt + offset)
      command.length += words[6]!.copy(command.payload, command.length);
  }

  /** Drops the oldest commands beyond the engine's limit, whose senders must have abandoned them. */
  #evictFor(newBytes: number): void {
    let bytes = newBytes;
    for (const [id, { payload }] of [...this.#partial].reverse()) {
      bytes += payload.length - commandAt;
      if (bytes > limits.longArgumentsBytesMax) this.#partial.delete(id);
    }
  }
}

const internalPrefix = Buffer.from("KVORUM");
/** The offset of an entry's first command, which follows its database. */
const commandAt = batchHeaderBytes + 1;
