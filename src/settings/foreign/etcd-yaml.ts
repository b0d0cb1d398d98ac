import { type FileEntry, Unquoted } from "../file-entries.ts";
import { ranks } from "../given-values.ts";
import { settings } from "../table.ts";
import type { Directive } from "./directive.ts";
import { isEtcdOption } from "./etcd.ts";

/** The sections of etcd's YAML, each with the prefix that turns its keys into the names of flags. */
const sections: ReadonlyMap<string, string> = new Map([
  ["client-transport-security", ""],
  ["peer-transport-security", "peer-"],
  ["socket-options", "socket-"],
  ["discovery-config", ""],
]);

/** Whether a key of a YAML file belongs to etcd rather than to kvorum. */
export function isEtcdKey({ name }: FileEntry): boolean {
  return (sections.has(name) || isEtcdOption(name)) && !settings.some((setting) => setting.name === name);
}

/** Converts a key of etcd's YAML to the equivalent flags. */
export function directivesOfKey({ name, value, source }: FileEntry): Directive[] {
  const prefix = sections.get(name);
  if (prefix !== undefined && typeof value === "object" && !(value instanceof Unquoted))
    return Object.entries(value ?? {}).flatMap(([key, inner]) => {
      const flag = key.startsWith("allowed-") ? `${prefix || "client-"}cert-${key}` : prefix + key;
      return directivesOfKey({ name: flag, value: inner, source });
    });
  const isMap =
    typeof value === "object" && value !== null && !(value instanceof Unquoted || Array.isArray(value));
  const text = isMap ? JSON.stringify(value) : String(value ?? "");
  return [{ dialect: "etcd", name, args: [text], source, rank: ranks.file }];
}
