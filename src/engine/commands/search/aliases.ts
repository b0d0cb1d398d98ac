import { limits } from "../../../base/limits.ts";
import { stepsPerChange } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { introducedIn } from "../../version.ts";
import { requireIndex } from "./handler.ts";

const since = introducedIn.indexChanges;

/** The commands for the aliases of indexes. An alias and an index never have the same name. */
export const indexAliasCommands: EngineCommands = {
  "ft.aliasadd": { run: (x) => set(x, false), since, allocates: "elements", event: "none" },
  "ft.aliasupdate": { run: (x) => set(x, true), since, allocates: "elements", event: "none" },
  "ft.aliasdel": { run: remove, since, allocates: "none", event: "none" },
  "ft.aliaslist": { run: list, since, allocates: "none", event: "none" },
};

function set(x: Execution, mayExist: boolean): void {
  const { args, out } = x;
  const definitions = x.state.indexDefinitions;
  const { aliases } = definitions;
  const alias = args.text(1);
  const target = x.db === 0 ? definitions.find(args.text(2)) : undefined;
  const exists = aliases.targetOf(alias) !== undefined;
  if (target === undefined) out.error("Unknown index name (or name is an alias itself)");
  else if (definitions.find(alias) !== undefined) out.error("Alias conflicts with an existing index name");
  else if (exists && !mayExist) out.error("Alias already exists");
  else if (alias.length > limits.searchNameBytesMax)
    out.error(`TOO_LARGE an alias may have ${limits.searchNameBytesMax} bytes`);
  else if (!exists && aliases.size >= limits.searchAliasesMax)
    out.error(`TOO_LARGE there may be ${limits.searchAliasesMax} aliases: remove one with FT.ALIASDEL`);
  else {
    aliases.set(alias, target.name);
    finish(x);
  }
}

function remove(x: Execution): void {
  const { aliases } = x.state.indexDefinitions;
  const alias = x.args.text(1);
  if (x.db !== 0 || aliases.targetOf(alias) === undefined) x.out.error("Alias does not exist");
  else {
    aliases.remove(alias);
    finish(x);
  }
}

function list(x: Execution): void {
  const definition = requireIndex(x);
  if (definition === undefined) return;
  const aliases = x.state.indexDefinitions.aliases.of(definition.name);
  x.out.set(aliases.length);
  for (const alias of aliases) x.out.bulkText(alias);
}

function finish(x: Execution): void {
  x.work += stepsPerChange;
  x.changed = true;
  x.out.ok();
}
