import type { ServerContext } from "../../server/context.ts";
import type { ResponseEncoder } from "../calls/answers.ts";
import type { Call, Method } from "../calls/call.ts";
import { errorOf } from "../calls/status.ts";
import { decode } from "../messages/codec.ts";
import type { Draft, Message, MessageName } from "../messages/schema.ts";

/** The dependencies that services need to build responses. */
export interface Answering {
  readonly answers: ResponseEncoder;
  /** The current revision of this member's state. */
  readonly revision: number;
}

/** A response, with the revision for its header. */
export interface Answer<Name extends MessageName> {
  readonly revision: number;
  readonly response: Draft<Name>;
}

/** Creates a unary method that may block for as long as the client waits. */
export function long<Request extends MessageName, Response extends MessageName>(
  ...given: Parameters<typeof unary<Request, Response>>
): Method {
  return { ...unary(...given), isLong: true };
}

/** Creates a method with one request and one asynchronous response. */
export function unary<Request extends MessageName, Response extends MessageName>(
  { answers }: Answering,
  request: Request,
  response: Response,
  work: (message: Message<Request>, call: Call) => Promise<Answer<Response>>,
): Method {
  return {
    request,
    response,
    answer(call, bytes, from, to) {
      work(decode(request, bytes, from, to), call).then(
        (answer) => {
          const { buffer, length } = answers.frameOf(response, answer.revision, answer.response);
          call.send(buffer, 0, length, false);
          call.end();
        },
        (error: unknown) => call.refused(errorOf(error)),
      );
    },
  };
}

/**
 * Creates a unary method that changes users or roles, and responds with only a header. `work` sees the current ones,
 * and may run again after a concurrent change.
 */
export function userChange<Request extends MessageName>(
  host: Answering,
  { access }: ServerContext,
  request: Request,
  work: (message: Message<Request>) => Promise<void>,
): Method {
  return unary(host, request, "HeaderOnly", async (message) => {
    await access.store.update(() => work(message));
    return { revision: host.revision, response: {} };
  });
}

/** Creates a unary method that any user may call, regardless of role. */
export function forAllUsers<Request extends MessageName, Response extends MessageName>(
  ...given: Parameters<typeof unary<Request, Response>>
): Method {
  return { ...unary(...given), isForAllUsers: true };
}
