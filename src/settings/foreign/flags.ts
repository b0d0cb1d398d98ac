import { ranks } from "../given-values.ts";
import type { Directive } from "./directive.ts";
import { isEtcdOption } from "./etcd.ts";
import { isRedisDirective } from "./redis.ts";

/** The directives of Redis that take several arguments on the command line. */
const variadic =
  /^(?:bind|save|user|replicaof|slaveof|rename-command|loadmodule|sentinel|oom-score-adj-values|shutdown-on-sig\w+)$/;

/**
 * Parses the command-line arguments that are not kvorum's own as flags of Redis or etcd. Stops at the first
 * argument that is neither, and returns it as `unknown`.
 */
export function readForeignFlags(words: readonly string[]): { flags: Directive[]; unknown?: string } {
  const flags: (Directive & { args: string[] })[] = [];
  for (const word of words) {
    const open = flags.at(-1);
    // Arguments such as -::1 and -@admin begin with a dash too.
    const takesMore = open !== undefined && variadic.test(open.name) && !word.startsWith("--");
    const isFlag = open?.dialect === "etcd" ? /^-[-a-z]/i.test(word) : word.startsWith("--");
    if (takesMore || (open?.args.length === 0 && !isFlag)) {
      // Redis splits a quoted argument, as in --save "60 1000".
      open.args.push(...(takesMore && word.trim() !== "" ? word.trim().split(/\s+/) : [word]));
      continue;
    }
    const [, dashes, written = "", value] = /^(--?)([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const name = written.toLowerCase();
    // etcd also accepts a single dash.
    const dialect =
      dashes === "--" && isRedisDirective(name) ? "redis" : isEtcdOption(name) ? "etcd" : undefined;
    if (dialect === undefined) return { flags, unknown: word };
    flags.push({
      dialect,
      name,
      args: value === undefined ? [] : [value],
      source: `--${name}`,
      rank: ranks.flag,
    });
  }
  return { flags };
}
