/** The host part of an address: "10.0.0.1" for "10.0.0.1:40312". */
export function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(":"));
}
