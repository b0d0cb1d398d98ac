import { type EngineRules, rulesAt } from "../../../engine/version.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";

/** A built-in feature that Redis implements as a module. Clients look for its name before they use it. */
export interface Module {
  readonly name: string;
  readonly version: number;
  readonly group: Command["group"];
  /** The rule with which the feature becomes available. */
  readonly rule: keyof EngineRules;
}

export const modules: readonly Module[] = [
  { name: "ReJSON", version: 80_400, group: "json", rule: "jsonDocuments" },
  { name: "bf", version: 80_400, group: "bf", rule: "bloomFilters" },
  { name: "search", version: 80_400, group: "search", rule: "searchIndexes" },
];

/**
 * Returns the modules to report, without those that a rolling upgrade or `engine-version-max` withholds. As in
 * `redisVersionAt`, the lowest engine versions count as current, because a new cluster passes through them.
 */
export function modulesAt(engineVersion: number): readonly Module[] {
  const rules = rulesAt(engineVersion);
  return modules.filter(({ rule }) => rules[rule] || !rules.applications);
}

/** Writes the reply of MODULE LIST, which is also part of the reply of HELLO. */
export function writeModules(out: ReplyWriter, list: readonly Module[]): void {
  out.array(list.length);
  for (const { name, version } of list) {
    out.map(4);
    out.bulkText("name");
    out.bulkText(name);
    out.bulkText("ver");
    out.integer(version);
    out.bulkText("path");
    out.bulkText("");
    out.bulkText("args");
    out.array(0);
  }
}
