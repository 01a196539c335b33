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
    <form class="gate" onSubmit={submit}>
      <h2>For administrators</h2>
      <p>
        {server.value?.guest === undefined
          ? "This server can be reached from other machines, so it shows this only after a login to its AdminServer."
          : "The observer shows this only to its super user. The name and password are in the file “login” in its data directory."}
      </p>
      <label>
        Name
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
