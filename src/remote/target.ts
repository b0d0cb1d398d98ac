import type { Address } from "../base/address.ts";
import type { TlsOptions } from "../platform/net/net-connect.ts";

/** The servers to connect to, with user, password and database. */
export interface Target {
  readonly addresses: readonly Address[];
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly db: number;
  /** The TLS options, or undefined for an unencrypted connection. */
  readonly tls?: TlsOptions | undefined;
}
