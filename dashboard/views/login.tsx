import { useEffect, useRef, useState } from "preact/hooks";
import { logIn } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";

export function LoginDialog({ close }: { readonly close: () => void }) {
  return (
    <Dialog {...{ title: "Log in", action: "Log in", close }} act={logInBy}>
      <Fields />
    </Dialog>
  );
}

/** The login form that replaces all views when the cluster requires authentication. */
export function LoginPage() {
  const form = useRef<HTMLFormElement>(null);
  const [error, setError] = useState<unknown>();
  useEffect(() => form.current!.querySelector("input")!.focus(), []);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    setError(undefined);
    logInBy(new FormData(form.current!)).catch(setError);
  };
  return (
    <form class="login" ref={form} onSubmit={submit}>
      <h2>Log in</h2>
      <Fields />
      <Failed error={error} />
      <button type="submit" class="main">
        Log in
      </button>
    </form>
  );
}

function Fields() {
  return (
    <>
      <p>Log in as an ACL user. Your credentials are kept until you close this tab.</p>
      <label>
        User
        <input name="user" placeholder="default" autocomplete="username" />
      </label>
      <label>
        Password
        <input name="password" type="password" required autocomplete="current-password" />
      </label>
    </>
  );
}

function logInBy(form: FormData): Promise<void> {
  return logIn(cluster.bases, String(form.get("user")), String(form.get("password")));
}
