import { KvorumError } from "../base/errors.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import { isUnsupported } from "./cluster-keys.ts";
import { replyFieldsOf } from "./pages.ts";
import type { RedisSource } from "./redis/redis-source.ts";
import type { SourceParts } from "./source.ts";

/**
 * The command for reading libraries. FUNCTION DUMP is avoided because it uses the server's RDB version, which
 * may be newer than kvorum can read.
 */
const listCommand = ["FUNCTION", "LIST", "WITHCODE"];

function codesInReply(reply: Reply): Buffer[] {
  if (!(reply instanceof ReplyError)) return codesIn(reply);
  if (isUnsupported(reply)) return [];
  throw new KvorumError("ERR", `the functions cannot be read: ${reply.message}`);
}

/**
 * Returns the code of the function libraries on all source nodes. Libraries that cannot be read or that
 * differ between nodes are reported and omitted.
 */
export async function librariesOfSource(source: RedisSource, { report }: SourceParts): Promise<Buffer[]> {
  const codes = new Map<string, Buffer>();
  const conflicts = new Set<string>();
  for (const reply of await source.callNodes(listCommand)) {
    if (reply instanceof ReplyError) {
      const count = /^number_of_libraries:(\d+)/m.exec(source.info)?.[1];
      if (count === undefined ? isUnsupported(reply) : count === "0") continue;
      report.skip(
        `the functions: allow FUNCTION LIST in the source, or use --no-functions (${reply.message})`,
      );
      return [];
    }
    for (const code of codesIn(reply)) {
      const name = nameOfLibrary(code);
      if (codes.get(name)?.equals(code) === false) conflicts.add(name);
      codes.set(name, code);
    }
  }
  for (const name of conflicts) {
    report.addNamed("library", "functions that differ between the nodes of the source", name);
    codes.delete(name);
  }
  return [...codes.values()];
}

/** Loads function libraries into the cluster, or compares them with the cluster's. */
export class LibraryTransfer {
  readonly #parts: SourceParts;

  constructor(parts: SourceParts) {
    this.#parts = parts;
  }

  /** Loads the libraries, replacing any with the same name. */
  async copy(codes: readonly Buffer[]): Promise<void> {
    const { cluster, report } = this.#parts;
    const load = (code: Buffer): Promise<Reply> => cluster.call(0, ["FUNCTION", "LOAD", "REPLACE", code]);
    // Retry failed libraries once: if a function has moved between libraries, the new one loads only after
    // the old one has been replaced.
    const refused: Buffer[] = [];
    for (const code of codes) if ((await load(code)) instanceof ReplyError) refused.push(code);
    report.libraries += codes.length - refused.length;
    for (const code of refused) {
      const reply = await load(code);
      if (reply instanceof ReplyError)
        report.skip(`the function library ${nameOfLibrary(code)}: ${reply.message}`);
      else report.libraries++;
    }
  }

  /** Deletes the libraries that the source had `earlier` in this import, and no longer has. */
  async removeDeleted(earlier: readonly Buffer[], current: readonly Buffer[]): Promise<void> {
    const { cluster, report } = this.#parts;
    const kept = new Set(current.map(nameOfLibrary));
    for (const name of earlier.map(nameOfLibrary)) {
      if (kept.has(name)) continue;
      const reply = await cluster.call(0, ["FUNCTION", "DELETE", name]);
      if (reply instanceof ReplyError && !reply.message.includes("not found"))
        report.skip(`the deletion of the function library ${name}: ${reply.message}`);
    }
  }

  async compare(codes: readonly Buffer[]): Promise<void> {
    if (codes.length === 0) return;
    const { cluster } = this.#parts;
    for (const reply of await cluster.callShards(listCommand)) this.#compareShard(codes, codesInReply(reply));
  }

  #compareShard(codes: readonly Buffer[], loaded: readonly Buffer[]): void {
    const { report } = this.#parts;
    const there = new Map(loaded.map((code) => [nameOfLibrary(code), code]));
    for (const code of codes) {
      const name = nameOfLibrary(code);
      const found = there.get(name);
      if (found === undefined) report.addNamed("library", "functions missing in the cluster", name);
      else if (!found.equals(code))
        report.addNamed("library", "functions with other code in the cluster", name);
    }
  }
}

function codesIn(list: Reply): Buffer[] {
  return (list as readonly Reply[]).map((library) => replyFieldsOf(library).library_code as Buffer);
}

/** Parses the library name from the shebang line of its code. */
function nameOfLibrary(code: Buffer): string {
  return /^#!.*\bname=(\S+)/i.exec(code.toString("latin1"))?.[1] ?? "";
}
