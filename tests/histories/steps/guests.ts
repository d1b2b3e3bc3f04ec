/**
 * Steps with names that are special for links: pages, rules, hidden files. They choose; the steps in `files.ts` carry
 * them out.
 */
import { asset, isFolder, parentOf, passwordIn, ruleLeaves } from "../names.ts";
import { choosePassword } from "./access.ts";
import { move, put } from "./files.ts";

/**
 * Uploads a page, a script or a rule with a link that may change a folder, or the text of a rule under a plain name.
 */
export const guestPut: typeof put = {
  weight: 30,
  choose(dice) {
    const links = [...dice.model.guests].filter(([, { link, grant }]) => link !== undefined && grant?.kind === "write");
    const [by, { grant }] = dice.pick(links);
    const leaf = dice.pick([...ruleLeaves, "index.html", asset, "x.txt", "y.txt", "y.txt"]);
    const content = leaf === "_headers" || leaf === "y.txt"
      ? choosePassword(dice, "")
      : dice.chance(0.2)
      ? "rewrite"
      : dice.content();
    return { name: (grant?.place ?? "") + leaf, content, via: dice.oneOf("http", "page"), by };
  },
  plan: put.plan,
};

/** Gives a guest's file the name of a rule or of a page, as the owner. */
export const promote: typeof move = {
  weight: 20,
  choose(dice) {
    const files = [...dice.model.files.values()].filter(({ author }) => author === "guest");
    const { name, content } = dice.pick(files);
    const leaf = passwordIn(content) ? "_headers" : dice.pick(["404.html", "index.html"]);
    const to = content === "rewrite" ? "_redirects" : parentOf(name) + leaf;
    return { place: name, to, via: "dav" };
  },
  plan: move.plan,
};

/** Puts a file that file managers hide into the folder of a link, as the owner. */
export const putHidden: typeof put = {
  weight: 6,
  choose(dice) {
    const places = [...dice.model.guests.values()].flatMap(({ shared }) => shared?.place ?? []);
    // Only scripts have names with a dot: the model does not know that deploys leave them out.
    const name = `${dice.pick(places.filter(isFolder))}@eaDir/x.txt`;
    return { name, content: dice.content(), via: "http" };
  },
  plan: put.plan,
};
