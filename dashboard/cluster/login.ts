import { Signal } from "../parts/signal.ts";

/**
 * The login state. Credentials are kept in session storage (per tab) and sent in an explicit Authorization
 * header. Unlike a cookie, that header cannot be triggered by another site.
 */
class Login extends Signal {
  /** Whether the login dialog is open. */
  isAsking = false;
  /** The number of logins and logouts. It tells a new login from an earlier one with the same credentials. */
  logins = 0;
  #credentials = sessionStorage.getItem("credentials") ?? "";

  /** The user name and password, encoded for HTTP Basic authentication. Empty if no user is logged in. */
  get credentials(): string {
    return this.#credentials;
  }

  get user(): string {
    if (this.#credentials === "") return "";
    const bytes = Uint8Array.from(atob(this.#credentials), (char) => char.charCodeAt(0));
    return new TextDecoder().decode(bytes).split(":", 1)[0]!;
  }

  /** Calls `listener` when a logged-in user logs out or is replaced by another one. */
  onLogout(listener: () => void): void {
    let { user } = this;
    this.listen(() => {
      if (user !== "" && user !== this.user) listener();
      ({ user } = this);
    });
  }

  ask(isAsking: boolean): void {
    this.isAsking = isAsking;
    this.changed();
  }

  end(): void {
    this.keep("");
  }

  keep(credentials: string): void {
    this.#credentials = credentials;
    this.logins++;
    sessionStorage.setItem("credentials", credentials);
    this.changed();
  }
}

export const login = new Login();
