import { networkInterfaces } from "node:os";

/** Whether the machine has the address ::1. A container can lack it although its kernel supports IPv6. */
export function hasIpv6Loopback(): boolean {
  try {
    return Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === "::1"));
  } catch {
    // A sandbox may forbid the netlink socket that lists the interfaces.
    return true;
  }
}
