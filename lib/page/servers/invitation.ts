/** The invitation: shows how to add a server to the ring. */
import { call } from "../command.ts";
import { copyLine } from "../controls/copy_line.ts";
import { onPress } from "../controls/presses.ts";
import { element, find, setText } from "../shared/element.ts";
import { joinCommand } from "./join_command.ts";
import type { Ring } from "./ring.ts";
import { isLoopbackAddress } from "../../status/members.ts";
import { capitalize, formatMoment } from "../../status/units.ts";

let shown = "";

/** Shows the command that adds a server, or a button that creates an invitation. */
export function showInvitation(ring: Ring): void {
  const [first] = ring.circle;
  if (first === undefined || ring.status === undefined) return;
  const { takesInvitations } = ring;
  const command = takesInvitations ? "" : joinCommand(first, ring);
  if (shown === `${takesInvitations} ${command}`) return;
  shown = `${takesInvitations} ${command}`;
  const step = takesInvitations ? "make an invitation, and run its command" : "run this";
  const place = isLoopbackAddress(first.address)
    ? `Only this machine can reach the ring. To try another server on it, ${step}.`
    : `${capitalize(step)} on any machine that reaches this one.`;
  const host = find("invitation", HTMLElement);
  if (host.previousElementSibling !== null) setText(host.previousElementSibling, `${place} It fetches every file.`);
  if (!takesInvitations) return host.replaceChildren(copyLine(command));
  const button = element("button", { type: "button" }, "Make an invitation");
  const note = element("p", { class: "small soft" });
  onPress(button, async () => {
    const answer = await call("invite");
    if ("error" in answer) return setText(note, answer.error);
    const { invitation, until } = answer.json;
    setText(note, `Valid until ${formatMoment(until)}. It gives access to all files: send it to people you trust.`);
    host.replaceChildren(copyLine(`ring server --join ${invitation}`), note, button);
    setText(button, "Make another");
  });
  host.replaceChildren(button, note);
}
