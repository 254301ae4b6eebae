// The views of configs, schemas and ACLs.

import * as api from "./api.js";
import { openDialog } from "./dialogs.js";
import { byId, formatCount, h, pill, showLine, setText, showTable } from "./dom.js";
import { errorText } from "./notices.js";
import { TYPES, indentJson, highlight } from "./record.js";
import { Refresher } from "./refresher.js";
import { linkTo, select, selectInPlace, selection, showChoice, topicChoices } from "./selection.js";
import { brokerTarget, topicTarget } from "./targets.js";

const words = (name) => name.toLowerCase().replaceAll("_", " ");
const link = (text, click, label) => h("button", { type: "button", class: "link", click, "aria-label": label }, text);

/**
 * Return the refresher of a view that shows its errors in place of its data.
 *
 * load(parts, isCurrent) gets the parts of the URL, and must draw only if isCurrent() still holds.
 * clear() removes the data.
 */
function makeView(name, load, clear = () => showTable(name, [], [])) {
  const work = async () => {
    const { hash } = location;
    const isCurrent = () => location.hash === hash;
    const { view, parts } = selection();
    if (view !== name) return;
    try {
      await load(parts, isCurrent);
    } catch (error) {
      if (!isCurrent()) return;
      clear();
      showLine(`${name}-about`, errorText(error), true);
    }
  };
  return Object.assign(new Refresher(work, reportError), { work });
}

/** Return the owner of the configs in a URL: #configs/TOPIC or #configs/broker/ID. */
function ownerOf(parts) {
  const link = linkTo("configs", ...parts);
  if (parts.length === 2 && parts[0] === "broker") {
    return { link, target: brokerTarget(Number(parts[1])), name: `broker ${parts[1]}`, path: `v1/brokers/${parts[1]}/configs`, isTopic: false };
  }
  const topic = parts.join("/");
  return { link, target: topicTarget(topic), name: `topic ${topic}`, path: api.topicPath(topic, "/configs"), isTopic: true };
}

/** Return the refresher of the configs of a topic or a broker. */
export function configsView(model) {
  let loaded = null; // the configs in the table, with their owner
  const clear = () => {
    loaded = null;
    showTable("configs", [], []);
    showLine("configs-about", "");
  };
  const draw = () => {
    if (loaded === null) return;
    const filter = byId("config-filter").value.trim().toLowerCase();
    const all = byId("config-defaults").checked;
    const shown = loaded.configs.filter((config) => config.name.includes(filter) && (all || config.source !== "DEFAULT_CONFIG"));
    showLine("configs-about", `${shown.length} of ${formatCount(loaded.configs.length, "config")}`);
    showTable("configs", ["Name", "Value", "Source", ""], shown.map((config) => [
      config.name, config.sensitive ? "(hidden)" : config.value ?? "–",
      config.source === "DEFAULT_CONFIG" ? "default" : pill(words(config.source.replace("_CONFIG", "")), "accent"),
      config.read_only ? "" : link("Edit…", () => editConfig(loaded, config.name, view.work), `Edit ${config.name}`),
    ]));
  };
  const view = makeView("configs", async (parts, isCurrent) => {
    const owners = [...topicChoices(model).map((topic) => [topic]), ...model.brokerIds().map((id) => ["broker", id])];
    const choices = owners.map(ownerOf).map((owner) => [owner.link, owner.name]);
    if (!parts[0]) return selectInPlace("configs", ...owners[0]);
    const owner = ownerOf(parts);
    showChoice("config-of", choices, owner.link, owner.name);
    if (!choices.some(([known]) => known === owner.link)) {
      throw new Error((owner.isTopic && model.whyTopicsAreUnknown) || `There is no ${owner.name}.`);
    }
    const { configs } = await api.get(owner.path);
    if (!isCurrent()) return;
    loaded = { owner, configs };
    draw();
  }, clear);
  byId("config-of").addEventListener("change", ({ target }) => { location.hash = target.value; });
  for (const id of ["config-filter", "config-defaults"]) byId(id).addEventListener("input", draw);
  view.open = () => {
    clear();
    if (model.connected) view.work();
  };
  return view;
}

function editConfig({ owner, configs }, name, reload) {
  openDialog("config", {
    title: `Set ${name} of ${owner.name}`,
    target: owner.target,
    fill: () => { byId("config-value").value = configs.find((config) => config.name === name).value ?? ""; },
    read: (button) => (button?.id === "config-default" ? null : byId("config-value").value),
    save: async (value) => {
      await api.post(owner.path, { config: { [name]: value } });
      await reload();
    },
  });
}

/** Return the refresher of the subjects. The URL is #schemas/SUBJECT/VERSION; without a version, it shows the latest. */
export function schemasView(model) {
  let drawn = "";
  const hideSchema = () => { byId("schema").hidden = true; };
  const drawSchema = (subject, about, bad, text = "") => {
    byId("schema").hidden = false;
    setText(byId("schema-title"), subject);
    showLine("schema-about", about, bad);
    // New elements would end the user's selection of text.
    if (text !== drawn) byId("schema-text").replaceChildren(...(text === "" ? [] : [h("pre", {}, ...highlight(indentJson(text)))]));
    drawn = text;
  };
  const view = makeView("schemas", async ([subject, named], isCurrent) => {
    const { subjects } = await api.get("v1/subjects");
    const about = subjects.length ? formatCount(subjects.length, "subject") : await explainNoSubjects();
    if (!isCurrent()) return;
    showLine("schemas-about", about);
    showTable("schemas", ["Subject", "Type", "Versions", "Compatibility"], subjects.map((schema) => [
      link(schema.subject, () => select("schemas", schema.subject)), TYPES[schema.type], schema.versions.length, words(schema.compatibility),
    ]));
    if (!subject) return subjects.length === 0 ? hideSchema() : selectInPlace("schemas", subjects[0].subject);
    const versions = subjects.find((schema) => schema.subject === subject)?.versions.map(String) ?? [];
    const version = named || versions.at(-1) || "";
    showChoice("schema-version", versions.map((number) => [number, `version ${number}`]), version, `version ${version}`);
    if (versions.length === 0) return drawSchema(subject, `There is no subject ${subject}.`, true);
    if (!versions.includes(version)) return drawSchema(subject, `The subject has no version ${version}.`, true);
    const got = await api.get(`v1/schema?${new URLSearchParams({ subject, version })}`);
    const uses = got.references.map((reference) => ` · uses ${reference.subject}, version ${reference.version}`).join("");
    if (isCurrent()) drawSchema(subject, `${TYPES[got.type]} · id ${got.id}${uses}`, false, got.schema);
  }, () => {
    showTable("schemas", [], []);
    hideSchema();
  });
  byId("schema-version").addEventListener("change", ({ target }) => select("schemas", selection().parts[0], target.value));
  view.open = () => model.connected && view.work();
  return view;
}

async function explainNoSubjects() {
  const { schema_registry_url: url } = await api.get("v1/cluster");
  return `No subject yet. ${url ? `The registry is at ${url}` : "The option --schema-registry starts a registry."}`;
}

/** Return the refresher of the ACLs. */
export function aclsView() {
  return makeView("acls", async () => {
    const { authorizer, acls } = await api.get("v1/acls");
    showLine("acls-about", authorizer ? formatCount(acls.length, "ACL") : "The brokers have no authorizer, so they allow everything.");
    showTable("acls", ["Principal", "Permission", "Operation", "Resource", "Name", "Pattern", "Host"], acls.map((acl) => [
      acl.principal, ...[acl.permission, acl.operation, acl.resource_type].map(words), acl.resource_name, words(acl.pattern_type), acl.host,
    ]));
  });
}
