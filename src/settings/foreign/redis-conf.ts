import { isUtf8 } from "node:buffer";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { Glob } from "../../base/glob.ts";
import { limits } from "../../base/limits.ts";
import { expandPath, systemFiles } from "../../platform/disk/files.ts";
import { Arguments } from "../../protocol/arguments.ts";
import { InlineSplitter } from "../../protocol/inline.ts";
import { type ConfigFile, type FileReading, significantLines } from "../file-entries.ts";
import { ranks } from "../given-values.ts";
import type { Directive } from "./directive.ts";

/** Directives whose relative paths Redis resolves against `dir`. */
const pathDirectives = /^(?:aclfile|unixsocket|tls-(?:cert|key|ca-cert)-file)$/;

/** Whether a text is a redis.conf rather than YAML: its first line has a name and a value, and no colon between them. */
export function isRedisConf(text: string): boolean {
  const [first] = significantLines({ path: "", text });
  return /^[a-z][\w.-]*\s+(?!:(?:\s|$))\S/i.test(first?.line ?? "");
}

/** Parses a redis.conf and the files that it includes. */
export function readRedisConf(file: ConfigFile): FileReading {
  const reader = new RedisConfReader();
  reader.read(file, []);
  return { entries: [], directives: reader.directives, problems: reader.problems, warnings: reader.warnings };
}

/** Appends the files of redis-server's `--include` flags to the configuration file, if there is one. */
export function withIncludes(
  file: FileReading | undefined,
  includes: readonly Directive[],
): FileReading | undefined {
  if (includes.length === 0) return file;
  const reader = new RedisConfReader();
  for (const { args, source } of includes) reader.include(args, source, []);
  return {
    entries: file?.entries ?? [],
    directives: [...(file?.directives ?? []), ...reader.directives],
    problems: [...(file?.problems ?? []), ...reader.problems],
    warnings: [...(file?.warnings ?? []), ...reader.warnings],
  };
}

class RedisConfReader {
  readonly problems: string[] = [];
  readonly warnings: string[] = [];
  readonly #directives: Directive[] = [];
  /** The working directory that Redis would have after the `dir` directives so far. */
  #directory = ".";
  #includes = 0;

  /** The directives in the order in which Redis would execute them, with their paths resolved. */
  get directives(): Directive[] {
    return this.#directives.map((directive) =>
      pathDirectives.test(directive.name)
        ? { ...directive, args: directive.args.map((path) => path && this.#resolve(path)) }
        : directive,
    );
  }

  /** `parents` are the absolute paths of the files whose includes have led to this one. */
  read(file: ConfigFile, parents: readonly string[]): void {
    for (const { line, source } of significantLines(file)) {
      const words = splitWords(line);
      if (typeof words === "string") {
        this.problems.push(`${source}: ${words}`);
        continue;
      }
      const name = words[0]!.toLowerCase();
      let args = words.slice(1);
      if (name === "dir" && args.length === 1) {
        this.#directory = this.#resolve(args[0]!);
        args = [this.#directory];
      }
      if (name === "include") this.include(args, source, [...parents, resolve(file.path)]);
      else this.#directives.push({ dialect: "redis", name, args, source, rank: ranks.file });
    }
  }

  include(args: readonly string[], source: string, parents: readonly string[]): void {
    try {
      if (args.length !== 1) throw new Error("expected one path; put a path with spaces in quotes");
      // Redis looks only in its working directory, which need not be that of this process.
      const paths = [this.#resolve(args[0]!), resolve(dirname(parents.at(-1) ?? "."), args[0]!)]
        .map(filesMatching)
        .find((found) => found.length > 0);
      if (paths === undefined && !hasWildcard(args[0]!)) throw new Error(`there is no file ${args[0]}`);
      if (paths === undefined) this.warnings.push(`include (${source}): no file matches ${args[0]}`);
      for (const path of paths ?? []) {
        if (parents.includes(resolve(path))) throw new Error(`${path} includes itself`);
        if (++this.#includes > limits.configIncludesMax)
          throw new Error(`a configuration may include ${limits.configIncludesMax} files`);
        this.read({ path, text: systemFiles.readSavedText(path, limits.configBytesMax) }, parents);
      }
    } catch (error) {
      this.problems.push(`include (${source}): ${(error as Error).message}`);
    }
  }

  #resolve(written: string): string {
    const path = expandPath(written);
    return isAbsolute(path) ? path : join(this.#directory, path);
  }
}

/** Splits a line by Redis' quoting rules. Returns the words, or an error that does not quote the line. */
function splitWords(line: string): string[] | string {
  const bytes = Buffer.from(line);
  const args = new Arguments();
  if (!new InlineSplitter().split(bytes, 0, bytes.length, args))
    return "a quote is not closed, or is not followed by a space";
  const words = Array.from({ length: args.count }, (_, i) => args.copyOf(i));
  if (!words.every((word) => isUtf8(word))) return "the \\x escapes of this line are not valid UTF-8";
  const name = words[0]?.toString() ?? "";
  if (/^[\w.-]+$/.test(name)) return words.map(String);
  if (/^[\w-]+:$/.test(name))
    return "this line is YAML, but the file begins as a redis.conf; write all lines in one of the two formats";
  return /\s/.test(name)
    ? "the name is followed by a no-break space or a similar character; replace it with a plain space"
    : 'expected a name, a space and a value, such as "maxmemory 2gb"';
}

/** Returns the existing files that a path with optional wildcards matches, in alphabetical order. */
function filesMatching(path: string): string[] {
  if (systemFiles.exists(path)) return [path];
  if (!hasWildcard(path)) return [];
  const pattern = basename(path);
  const glob = new Glob(Buffer.from(pattern));
  // As in a shell, a wildcard does not match a leading dot, so editors' swap files are skipped.
  const matches = (name: string): boolean =>
    name.startsWith(".") === pattern.startsWith(".") &&
    glob.matches(Buffer.from(name), 0, Buffer.byteLength(name));
  return filesMatching(dirname(path)).flatMap((parent) =>
    systemFiles
      .list(parent)
      .filter(matches)
      .sort()
      .map((name) => join(parent, name)),
  );
}

function hasWildcard(path: string): boolean {
  return /[*?[]/.test(path);
}
