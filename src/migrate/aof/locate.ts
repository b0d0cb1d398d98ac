import { basename, dirname, join } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { isCode, withFile } from "../../log/file-helpers.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import { Arguments } from "../../protocol/arguments.ts";
import { InlineSplitter } from "../../protocol/inline.ts";

/** The files of an append-only file (AOF). */
export interface Aof {
  /** The file paths, in load order. */
  readonly files: readonly string[];
  /** True for one part of a multi-part AOF whose other parts are unknown. */
  readonly isFragment: boolean;
}

/** The maximum manifest size. A real manifest has one short line for each of a few files. */
const manifestBytesMax = 1_048_576;
/** Number of bytes read from the start of a file to find its RDB auxiliary fields. */
const headBytes = 1_024;

/**
 * Finds the AOF that a path belongs to. The path may be a directory, a manifest, a file listed in a manifest,
 * or a single-file AOF from Redis 6. Resolves with undefined for any other file.
 */
export async function locateAof(path: string): Promise<Aof | undefined> {
  const names = await namesIn(path);
  if (names !== undefined) return locateIn(path, names);
  if (path.endsWith(".manifest")) return { files: filesOf(path), isFragment: false };
  const name = basename(path);
  const prefix = /^(.+)\.\d+\.(?:base\.rdb|base\.aof|incr\.aof)$/.exec(name)?.[1];
  // After an upgrade from Redis 6, the old single file is the base and keeps its name.
  const manifest = `${prefix ?? name}.manifest`;
  if ((await namesIn(dirname(path)))?.includes(manifest)) {
    const files = filesOf(join(dirname(path), manifest));
    if (files.some((file) => basename(file) === name)) return { files, isFragment: false };
    throw new KvorumError("ERR", `${path} is no longer part of its AOF: import ${manifest} instead`);
  }
  const kind = await kindOf(path);
  if (prefix === undefined && kind === "other") return undefined;
  return { files: [path], isFragment: prefix !== undefined || kind === "base" };
}

/** Finds the AOF in `directory`, which is either the AOF directory or Redis's working directory. */
async function locateIn(directory: string, names: readonly string[]): Promise<Aof | undefined> {
  const manifests = names.filter((name) => name.endsWith(".manifest") && !name.startsWith("temp-"));
  if (manifests.length > 1)
    throw new KvorumError(
      "ERR",
      `${directory} has several AOF manifests: name one of ${manifests.join(", ")}`,
    );
  const found = manifests[0] ?? ["appendonlydir", "appendonly.aof"].find((name) => names.includes(name));
  if (found === undefined && names.includes("member"))
    throw new KvorumError(
      "ERR",
      `${directory} looks like an etcd data directory: import a file from etcdctl snapshot save, or stop etcd and import ${join(directory, "member/snap/db")}`,
    );
  if (found === undefined)
    throw new KvorumError(
      "ERR",
      `${directory} is a directory without an AOF manifest: name the file to import`,
    );
  const path = join(directory, found);
  return (await locateAof(path)) ?? { files: [path], isFragment: false };
}

/**
 * Returns the base file and incremental files listed in a manifest. Throws `KvorumError` if it is invalid.
 */
function filesOf(manifest: string): string[] {
  const byType: Record<string, string[]> = { b: [], i: [], h: [] };
  const [splitter, args] = [new InlineSplitter(), new Arguments()];
  for (const [i, text] of systemFiles.readSavedText(manifest, manifestBytesMax).split("\n").entries()) {
    if (text.trim() === "" || text.startsWith("#")) continue;
    const line = Buffer.from(text);
    const words = splitter.split(line, 0, line.length, args) ? args.copiesOf().map(String) : [];
    const fields = new Map(
      words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1]] as const] : [])),
    );
    const [file, type = ""] = [fields.get("file"), fields.get("type")];
    if (file === undefined || file !== basename(file) || !Object.hasOwn(byType, type))
      throw new KvorumError("ERR", `${manifest}: line ${i + 1} is not a valid line of an AOF manifest`);
    byType[type]!.push(join(dirname(manifest), file));
  }
  const files = [...byType.b!, ...byType.i!];
  if (byType.b!.length > 1 || files.length === 0)
    throw new KvorumError("ERR", `${manifest}: an AOF manifest must list files, and one base file at most`);
  return files;
}

/**
 * Detects from its first and last bytes whether a file is the base of a multi-part AOF, a single-file AOF, or
 * neither.
 */
function kindOf(path: string): Promise<"base" | "single" | "other"> {
  return withFile(systemDisk, path, { mode: "read" }, async (file) => {
    const textAt = async (position: number, length: number): Promise<string> => {
      const bytes = Buffer.alloc(length);
      return bytes.toString("latin1", 0, await file.read(bytes, 0, length, position));
    };
    const head = await textAt(0, headBytes);
    if (/^(?:\*\d|#TS:)/.test(head)) return "single";
    if (!/^(?:REDIS|VALKEY)/.test(head)) return "other";
    if (head.includes("\x08aof-base\xc0\x01")) return "base";
    // An RDB file ends with the byte 0xff and a checksum of 8 bytes.
    const end = await textAt(Math.max(0, (await file.size()) - 9), 9);
    const hasCommands = !end.startsWith("\xff") && end.endsWith("\r\n");
    return hasCommands || head.includes("\x0caof-preamble\xc0\x01") ? "single" : "other";
  });
}

/** Lists a directory. Returns undefined if the path is not a readable directory. */
async function namesIn(path: string): Promise<string[] | undefined> {
  try {
    return await systemDisk.list(path);
  } catch (error) {
    if (isCode(error, "ENOTDIR", "ENOENT", "EACCES")) return undefined;
    throw error;
  }
}
