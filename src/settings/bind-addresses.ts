import { formatAddress, parseAddress } from "../base/address.ts";
import { Invalid, type SettingType } from "./definition.ts";

/** One address in the setting `bind`. */
export interface BindAddress {
  readonly host: string;
  /** Whether the address is skipped if the machine does not have it. */
  readonly isOptional: boolean;
}

/** The same limit as in Redis. */
const addressesMax = 16;
const wildcards: ReadonlyMap<string, string> = new Map([
  ["*", "0.0.0.0"],
  ["::*", "::"],
]);

/**
 * Splits a value of `bind`, which has Redis' syntax: hosts separated by spaces, where `*` and `::*` mean all IPv4
 * and all IPv6 addresses, and the prefix `-` makes an address optional.
 */
export function bindAddressesOf(text: string): BindAddress[] {
  return (text.match(/\S+/g) ?? []).map((word) => {
    const isOptional = word.startsWith("-");
    const name = isOptional ? word.slice(1) : word;
    return { host: wildcards.get(name) ?? name, isOptional };
  });
}

export const bindAddresses: SettingType<string> = {
  expected: "hosts, separated by spaces",
  parse(text) {
    const addresses = bindAddressesOf(text);
    if (addresses.length === 0) return new Invalid("at least one address is required");
    if (addresses.length > addressesMax) return new Invalid("Too many bind addresses specified.");
    const areHosts = addresses.every(
      ({ host }) => parseAddress(formatAddress({ host, port: 0 })) !== undefined,
    );
    return areHosts ? text : new Invalid("Failed to bind to specified addresses.");
  },
};
