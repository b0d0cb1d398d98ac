import { Failure } from "../cluster/ask.ts";
import { login } from "../cluster/login.ts";

/** Shows an error message, with a login button if logging in could resolve the error. */
export function Failed({ error }: { readonly error: unknown }) {
  if (error === undefined) return null;
  return (
    <p class="failure" role="alert">
      {error instanceof Error ? error.message : String(error)}{" "}
      {error instanceof Failure && error.needsLogin && (
        <button type="button" onClick={() => login.ask(true)}>
          Log in
        </button>
      )}
    </p>
  );
}
