import type { Keyspace } from "../client/api/keyspace.ts";

/**
 * Throws `TypeError` for an unknown option, or if `keys` is missing or not a `Keyspace`. `takes` describes
 * each valid option for the error message, since applications often still pass the options of a Redis
 * adapter.
 */
export function checkOptions(
  adapterName: string,
  options: object,
  takes: { readonly keys: string; readonly [name: string]: string },
): void {
  const list = Object.entries(takes).map(([name, meaning]) => `\`${name}\` (${meaning})`);
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value !== undefined && !Object.hasOwn(takes, name))
      throw new TypeError(`${adapterName} has no option \`${name}\`; the options are ${list.join(", ")}`);
  }
  if (!isKeyspace((options as { keys?: unknown } | undefined)?.keys))
    throw new TypeError(`${adapterName} needs the option \`keys\`: ${takes.keys}`);
}

/** Whether the value is a kvorum client or a prefixed keyspace. Redis clients have no `prefix` method. */
export function isKeyspace(keys: unknown): keys is Keyspace {
  return typeof (keys as Keyspace | undefined)?.prefix === "function";
}
