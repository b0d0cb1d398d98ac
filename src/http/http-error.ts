import type { Refusal } from "./api.ts";

/** An error that ends an HTTP request with a status code and a message. */
export class HttpError extends Error {
  readonly status: number;
  /** Whether logging in could make the request succeed. */
  readonly needsLogin: boolean;

  constructor(status: number, message: string, needsLogin: boolean = false) {
    super(message);
    this.status = status;
    this.needsLogin = needsLogin;
  }

  get answer(): Refusal {
    return { error: this.message, needsLogin: this.needsLogin };
  }
}
