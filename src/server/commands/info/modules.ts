import type { Command } from "../../../protocol/commands/definition.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";

/** A built-in feature that Redis implements as a module. Clients look for its name before they use it. */
export interface Module {
  readonly name: string;
  readonly version: number;
  readonly group: Command["group"];
}

export const modules: readonly Module[] = [
  { name: "ReJSON", version: 80_400, group: "json" },
  { name: "bf", version: 80_400, group: "bf" },
  { name: "search", version: 80_400, group: "search" },
];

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
