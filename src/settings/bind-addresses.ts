import { formatAddress, isWildcardHost, type ListenAddress, parseAddress } from "../base/address.ts";
import { Invalid, type SettingType } from "./definition.ts";

/** One address in the setting `bind`. */
type BindAddress = Required<Pick<ListenAddress, "host" | "isOptional" | "isIpv6Only">>;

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
  return (text.match(/\S+/g) ?? []).map((word, _, words) => {
    const isOptional = word.startsWith("-");
    const name = isOptional ? word.slice(1) : word;
    return { host: wildcards.get(name) ?? name, isOptional, isIpv6Only: words.length > 1 };
  });
}

/** Whether a port that listens on the addresses of `bind` accepts connections to `host`. */
export function bindCovers(bind: string, host: string): boolean {
  const isIpv6 = host.includes(":");
  return bindAddressesOf(bind).some(
    (own) =>
      own.host === host ||
      (isWildcardHost(own.host) && (own.host.includes(":") ? isIpv6 || !own.isIpv6Only : !isIpv6)),
  );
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
