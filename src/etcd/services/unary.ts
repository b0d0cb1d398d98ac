import type { Answers } from "../calls/answers.ts";
import type { Call, Method } from "../calls/call.ts";
import { errorOf } from "../calls/status.ts";
import { decode } from "../messages/codec.ts";
import type { Draft, Message, MessageName } from "../messages/schema.ts";

/** What services need to answer. */
export interface Answering {
  readonly answers: Answers;
  /** The revision of this member's state now. */
  readonly revision: number;
}

/** An answer with its revision, which etcd says in the header. */
export interface Answer<Name extends MessageName> {
  readonly revision: number;
  readonly response: Draft<Name>;
}

/** A method with one answer, for which the client may wait as long as it likes. */
export function long<Request extends MessageName, Response extends MessageName>(
  ...given: Parameters<typeof unary<Request, Response>>
): Method {
  return { ...unary(...given), isLong: true };
}

/** A method that answers one request with one response, and may take its time. */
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

/** A method that changes something, and has nothing to say but the revision. */
export function change<Request extends MessageName>(
  host: Answering,
  request: Request,
  work: (message: Message<Request>) => Promise<void>,
): Method {
  return unary(host, request, "HeaderOnly", async (message) => {
    await work(message);
    return { revision: host.revision, response: {} };
  });
}

/** A method for which a user needs no role. */
export function forAllUsers<Request extends MessageName, Response extends MessageName>(
  ...given: Parameters<typeof unary<Request, Response>>
): Method {
  return { ...unary(...given), isForAllUsers: true };
}
