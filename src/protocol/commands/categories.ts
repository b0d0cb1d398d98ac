import type { AclCategory, Command } from "./definition.ts";

/**
 * Returns the ACL categories of a command, in Redis' order. They are derived from its flags, group and route.
 */
export function categoriesOf(command: Command): readonly string[] {
  let categories = known.get(command);
  if (categories === undefined) {
    categories = rules.filter(([, holds]) => holds(command)).map(([category]) => category);
    known.set(command, categories);
  }
  return categories;
}

/** The categories that have been derived so far. */
const known = new Map<Command, readonly string[]>();

type Rule = readonly [category: string, holds: (command: Command) => boolean];

const rules: readonly Rule[] = [
  ["keyspace", isOfKeyspace],
  ["read", (c) => (c.flags.includes("readonly") && c.group !== "scripting") || isDeclared(c, "read")],
  ["write", (c) => c.flags.includes("write")],
  ["set", (c) => c.group === "set" || isDeclared(c, "set")],
  ["sortedset", (c) => c.group === "sorted-set" || isDeclared(c, "sortedset")],
  ["list", (c) => c.group === "list" || isDeclared(c, "list")],
  ["hash", (c) => c.group === "hash"],
  ["string", (c) => c.group === "string"],
  ["bitmap", (c) => c.group === "bitmap"],
  ["hyperloglog", (c) => c.group === "hyperloglog"],
  ["geo", (c) => c.group === "geo"],
  ["stream", (c) => c.group === "stream" && !isContainer(c)],
  ["pubsub", (c) => c.flags.includes("pubsub")],
  ["admin", isAdmin],
  ["fast", (c) => c.flags.includes("fast")],
  // Redis gives the commands of modules neither category.
  ["slow", (c) => !c.flags.includes("fast") && !isOfModule(c)],
  ["blocking", (c) => c.flags.includes("blocking")],
  ["dangerous", (c) => isAdmin(c) || isDeclared(c, "dangerous")],
  ["connection", isOfConnection],
  ["transaction", (c) => c.group === "transactions"],
  ["scripting", (c) => c.group === "scripting" && !isContainer(c)],
  ["json", (c) => c.group === "json"],
  ["bloom", (c) => c.group === "bf"],
  ["search", (c) => c.group === "search"],
];

/** All ACL categories. */
export const categories: readonly string[] = rules.map(([category]) => category);

/** Whether Redis implements a command in a module. */
export function isOfModule({ group }: Command): boolean {
  return group === "json" || group === "bf" || group === "search";
}

function isDeclared({ categories }: Command, category: AclCategory): boolean {
  return categories?.includes(category) === true;
}

function isAdmin(command: Command): boolean {
  return command.flags.includes("admin") || isDeclared(command, "admin");
}

function isOfKeyspace(command: Command): boolean {
  if (isContainer(command)) return false;
  if (isDeclared(command, "keyspace")) return true;
  if (command.group === "generic") return !isDeclared(command, "connection") && !isDeclared(command, "list");
  return command.group === "server" && command.route !== "local" && command.firstKey === 0;
}

function isOfConnection(command: Command): boolean {
  if (isDeclared(command, "connection")) return true;
  return command.group === "connection" && !isContainer(command);
}

/** Whether a command only groups subcommands and is never executed itself, such as CONFIG or OBJECT. */
export function isContainer(command: Command): boolean {
  return command.children.length > 0 && command.arity === -2;
}
