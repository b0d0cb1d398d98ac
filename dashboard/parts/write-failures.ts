import { Failure } from "../cluster/ask.ts";

/** A write was not applied, because the data is no longer what the user saw. */
export class Conflict extends Failure {
  constructor(message = "This key has changed since it was loaded, so nothing was saved.") {
    super(message);
  }
}

/** A write may or may not have been applied, for example because its reply was lost. */
export class Unconfirmed<Result = unknown> extends Failure {
  /** Sends the write again, so that it is applied once in total. Undefined if that is not possible. */
  readonly retry: (() => Promise<Result>) | undefined;

  constructor(cause: string, retry: (() => Promise<Result>) | undefined) {
    const advice = retry
      ? "Try again to complete it. It will not be applied twice."
      : "Close this dialog, and check the key before you repeat the change.";
    super(`The change may have been applied, but it was not confirmed. ${cause}\n${advice}`);
    this.retry = retry;
  }
}
