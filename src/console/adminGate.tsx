import type { ComponentType, JSX } from "preact";
import { access, logInAsAdmin, server } from "./pageFeed.ts";

/** Returns a view that asks for the AdminServer's login first, if the server wants one. */
export function forAdmins(Body: ComponentType): ComponentType {
  return () => (access.value?.login === "needed" ? <AdminLogin /> : <Body />);
}

function AdminLogin(): JSX.Element {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (!(event.target instanceof HTMLFormElement)) return;
    const form = new FormData(event.target);
    logInAsAdmin(`digest ${String(form.get("name"))}:${String(form.get("password"))}`);
  };
  const error = access.value?.error;
  return (
    <form class="panel gate" onSubmit={submit}>
      <h2>Administrator login</h2>
      <p>
        {server.value?.guest === undefined
          ? "This server is reachable from other machines, so this view requires AdminServer credentials."
          : "This view requires the observer's superuser credentials. See the file “login” in its data directory."}
      </p>
      <label>
        Username
        <input name="name" required autocomplete="username" placeholder="super" />
      </label>
      <label>
        Password
        <input name="password" type="password" autocomplete="current-password" />
      </label>
      <p role="alert" class={error === undefined ? "unseen" : "note bad"}>
        {error}
      </p>
      <button type="submit" class="primary">
        Log in
      </button>
    </form>
  );
}
