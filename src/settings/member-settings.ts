import type { Address, ListenAddress } from "../base/address.ts";
import { defaults, type Setting, type SettingKey, type SettingValues, settings } from "./table.ts";

/** The settings that describe one node, and from which the nodes of a local cluster cannot derive theirs. */
export const singleNodeSettings: readonly Setting[] = settings.filter(
  ({ perMember }) => perMember === "identity" || perMember === "announce",
);

/** Returns an address with a higher port. Port 0, which selects any free port, is kept. */
export function shifted(address: ListenAddress, offset: number): ListenAddress {
  const others = address.others?.map((other) => shifted(other, offset));
  return { ...address, port: address.port === 0 ? 0 : address.port + offset, ...(others && { others }) };
}

/**
 * Returns where one node of a local cluster listens, by setting name. The node at index 0 has the `shared` values.
 * The others have the next ports, and append their ID to the path of a socket.
 */
export function nodeListens(
  shared: Partial<SettingValues>,
  id: string,
  index: number,
): Map<string, ListenAddress | string> {
  const listens = new Map<string, ListenAddress | string>();
  for (const { name, key, perMember } of settings) {
    const value = shared[key];
    if (value && perMember === "listen") listens.set(name, shifted(value as Address, index));
    if (value && perMember === "socket") listens.set(name, index === 0 ? `${value}` : `${value}.${id}`);
  }
  return listens;
}

/** Returns the values in which a member of a later shard differs from its machine, apart from its identity and directory. */
export function shardValues(
  machineValue: (key: SettingKey) => unknown,
  portOffset: number,
): Partial<SettingValues> {
  const entries = settings.flatMap(({ key, perMember, isHomeOnly }) => {
    if (isHomeOnly) return [[key, defaults[key]]];
    const address = (perMember === "listen" || perMember === "announce") && machineValue(key);
    return address ? [[key, shifted(address as Address, portOffset)]] : [];
  });
  return Object.fromEntries(entries);
}
