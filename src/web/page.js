/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The page of godwit web: asks for the cluster each second, while it can be seen, and changes what has changed.
 * Promise: what users have named is text, whatever it contains; an order names the process by its start time, too.
 * Must not: word what the daemon words (answers, reasons, refusals).
 */
'use strict';

const EVERY_MS = 1000, SAID_MS = 8000, SPOKEN_MS = 10000, LEFT_MS = 6000;
const FLIGHTS = 3; /* so many moves at once can be followed with the eyes */
const CARDS_FROM = 13, CROWD_FROM = 101; /* nodes */
const CHIP = 26, LANE = 17; /* characters of a name */
const CHIPS = 6; /* places in a track; of more processes, the last place has the number */
const NARROWEST = 78; /* pixels that a place takes at least, as page.css says */
const NAMED = 3; /* nodes or losses that one sentence names */
const LISTED = 50, TARGETS = 3, LATEST = 6;
const HOUR_US = 3600e6, LANES = 7, DAYS = 6, DAYS_MOST = 12, DAY_EVERY_MS = 60000;
const SIGNALS = ['TERM', 'INT', 'HUP', 'STOP', 'CONT', 'KILL'];
const SCALES_US = [1 / 30, 1 / 12, 1 / 4, 1, 6, 24, 168].map(h => h * HOUR_US);
const EVENTS = 1000, KEPT = 200; /* to begin with; of those older than an hour */
const FOUND = 1000, FIND_EVERY_MS = 10000, TYPED_MS = 300; /* events of a search */
const TRACED = 8, TRACE_LINES = 12;
const LINE = 75; /* where the processors of a node end, in % of its track */

const $ = id => document.getElementById(id);
let view = null, events = [], chosen = null, looks = new Map(), lookedFor = '', looking = false, back = null, saidUntil = 0, dragging = null;
let offered = {}, day = null, dayUntil = 0, frozen = false, everybody = false, lanesOpen = false;
let past = null, pastUntil = 0; /* what was found in the history; null: the last hour is looked at, which is known */
let spokenUntil = 0, traced = null, arrived = new Map(), ordered = []; /* processes, by their nodes */
let left = new Map(), slow = new Set(); /* where those were that have just moved; whose move has taken a second */
let page = 0, reverse = false, pointed = null; /* of the list; where the last order was given by the pointer */

/* ---- small helps ------------------------------------------------------------------------------------------------- */

async function post(method, parameters, signal) {
	const answer = await fetch(method, {method: 'POST', headers: {'Content-Type': 'application/json'}, body: JSON.stringify(parameters), signal});

	if (!answer.ok) {
		const {sentence, advice} = await answer.json();

		throw Object.assign(new Error(sentence), {status: answer.status, advice});
	}
	return answer;
}

const ask = async (method, parameters) => (await post(method, parameters)).json();

function make(tag, name, ...inside) {
	const e = document.createElement(tag);

	e.className = name;
	if (tag === 'button')
		e.type = 'button';
	e.append(...inside);
	return e;
}

/* Without what is no character, or turns round the order of what follows. */
const safe = s => s.replace(/(?!\n)[\p{Cc}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu, '?');

function text(e, s) {
	if (e.textContent !== safe(s))
		e.textContent = safe(s);
}

/* The children of parent become those of the items. What stays is the same element: it keeps focus and pointer. */
function each(parent, items, key, create, update) {
	const keys = new Set(items.map(i => String(key(i)))), old = new Map();
	let at;

	for (const e of [...parent.children])
		if (keys.has(e.dataset.key))
			old.set(e.dataset.key, e);
		else
			e.remove();
	at = parent.firstElementChild;
	for (const item of items) {
		const k = String(key(item)), e = old.get(k) || create(item);

		e.dataset.key = k;
		if (e === at)
			at = at.nextElementSibling;
		else
			parent.insertBefore(e, at);
		update(e, item);
	}
}

const number = n => (Math.round(n * 10) / 10).toLocaleString('en');
const count = (n, one) => `${number(n)} ${one}${n === 1 ? '' : one.endsWith('s') ? 'es' : 's'}`;
const bytes = n => n >= 2 ** 30 ? `${number(n / 2 ** 30)} GB` : n >= 2 ** 20 ? `${number(Math.round(n / 2 ** 20))} MB` : `${Math.round(n / 1024)} KB`;
const still = us => us >= 1e6 ? `${number(us / 1e6)}\u00a0s` : `${Math.max(1, Math.round(us / 1000))}\u00a0ms`;
const took = us => us >= 1e6 ? `${number(us / 1e6)} s` : us >= 1000 ? `${number(us >= 1e5 ? Math.round(us / 1000) : us / 1000)} ms` : `${Math.round(us)} µs`;
const percent = share => `${Math.round(100 * share)}%`;
const clock = us => new Date(us / 1000).toLocaleTimeString('en-GB');
const id = p => `${p.home}/${p.pid}/${p.start}`;
const find = key => view.processes.find(p => id(p) === key);
const mine = () => view.processes.filter(p => everybody || p.own !== false);
const isFrozen = p => p.node === '(disk)';
const shownOn = p => isFrozen(p) ? p.home : p.node;
/* Without the folder of the program. */
const words = p => safe(p.command || p.comm || '?').replace(/^\S*\/(?=\S)/, '');
const sentenceOf = s => s && `${/^[a-z]+ /.test(s) && !view.nodes.some(n => s.startsWith(`${n.name} `)) ? s[0].toUpperCase() : s[0]}${s.slice(1)}${s.endsWith('.') ? '' : '.'}`;
const some = names => `${names.slice(0, NAMED).join(', ')}${names.length > NAMED ? ', …' : ''}`;
/* A history file that was damaged may have events that lack a field. */
const intact = all => all.filter(e => ['event', 'command', 'node', 'why'].every(field => typeof e[field] === 'string'));
const sign = (away, silent) => silent ? '!' : away ? '→' : '⌂';
/* Without the folders of the arguments, and cut in the middle: jobs of one script differ at their ends. */
function brief(s, most) {
	const bare = s.replace(/(?<=\s)[\w.~\/-]*\/(?=\S)/g, ''), part = Math.floor(most / 2);

	return bare.length > most ? `${bare.slice(0, part)}…${bare.slice(-part)}` : bare;
}

/* The program whole, and as much of its arguments as there is room for. */
function parts(s, most) {
	const at = `${s} `.indexOf(' ');

	return [s.slice(0, at), brief(s.slice(at), Math.max(8, most - at)).trim()];
}

/* Not even half a program more would have a processor. */
const isFull = n => n.programs + Math.min(0.5, n.cpus / 2) > n.cpus;

/* How many processors it would use if it had not to wait for them. */
const wants = p => p.silent ? 0 : p.cpu / Math.max(0.1, 1 - (p.waits || 0));
const byName = (a, b) => b.self - a.self || a.name.localeCompare(b.name, 'en', {numeric: true});
const isQuiet = n => !!n.silent_s || !['up', 'single'].includes(n.state);

/* at: the place on the screen that it is about; else it stands at the bottom. */
function say(sentence, undo, at) {
	const style = $('said').style;

	back = undo || null;
	saidUntil = Date.now() + SAID_MS;
	text($('said').firstElementChild, sentence);
	$('said').lastElementChild.hidden = !undo;
	$('said').classList.add('open');
	$('said').classList.toggle('placed', !!at);
	style.left = at ? `${Math.max(12, Math.min(at.x - 40, innerWidth - $('said').offsetWidth - 12))}px` : '';
	style.top = at ? `${Math.min(at.y + 24, innerHeight - $('said').offsetHeight - 12)}px` : '';
}

/* ---- orders ------------------------------------------------------------------------------------------------------ */

const order = (p, more) => ({pid: p.pid, start: p.start, ...more});

async function move(p, to, undone) {
	const undo = undone ? null : {key: id(p), to: p.node}, at = pointed;
	let sentence, done;

	say(`${p.comm} is being moved to ${to}.`);
	saidUntil = Infinity;
	try {
		done = await ask('Migrate', order(p, {to}));
		sentence = `${p.comm} is on ${done.where} now.${done.freeze_us ? ` It stood still for ${still(done.freeze_us)}.` : ''}`;
	} catch (e) {
		sentence = `${sentenceOf(e.message)} ${(e.advice || '').replaceAll('`', '')}`;
	}
	await refresh();
	say(sentence, done && undo, !done && at);
}

async function pin(p) {
	try {
		await ask('Pin', order(p, {pinned: !p.pinned}));
		say(p.pinned ? 'It may move again.' : `It stays on ${p.node}.`);
	} catch (e) {
		say(e.message);
	}
	await refresh();
}

const lasted = us => us < 60e6 ? `${Math.round(us / 1e6)} s` : us < 3600e6 ? `${Math.round(us / 60e6)} min` : `${Math.floor(us / 3600e6)} h ${Math.round(us / 60e6) % 60} min`;

async function send(p, name) {
	$('signals').hidden = true;
	try {
		await ask('Signal', order(p, {signal: name}));
		say(`${name} was sent to ${p.comm} ${p.pid}.`);
	} catch (e) {
		say(e.message);
	}
	await refresh();
}

/* Asked is only where work can be lost, and Enter means no. */
function askToEnd(p, name) {
	const yes = make('button', '', 'End it'), no = make('button', '', 'Leave it');

	yes.addEventListener('click', () => send(p, name));
	no.addEventListener('click', () => offerSignals(false));
	$('signals').replaceChildren(make('p', '', `End ${safe(p.comm)} ${p.pid} on ${p.node} (${name})? Its ${lasted(p.cpu_us)} of computing would be lost.`), yes, no);
	no.focus();
}

function offerSignals(open) {
	$('signals').hidden = !open;
	$('signals').replaceChildren(...SIGNALS.map(name => {
		const b = make('button', '', name);

		b.addEventListener('click', () => {
			const p = find(chosen);

			if (p && ['STOP', 'CONT'].includes(name))
				send(p, name);
			else if (p)
				askToEnd(p, name);
		});
		return b;
	}));
	if (open)
		$('signals').firstElementChild.focus();
}

/* ---- what it asks of its home ------------------------------------------------------------------------------------ */

function stopTrace() {
	if (traced)
		traced.stop.abort();
	traced = null;
}

function endTrace() {
	stopTrace();
	draw();
}

/* A line each second tells what there has been since the beginning. */
async function readTrace(t, answer) {
	const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
	let rest = '';

	for (let part = await reader.read(); !part.done; part = await reader.read()) {
		const all = (rest + part.value).split('\n');

		rest = all.pop();
		if (all.length)
			t.told = JSON.parse(all[all.length - 1]);
		drawTrace();
	}
}

async function trace(p) {
	const t = {key: id(p), stop: new AbortController(), told: null, home: [], over: ''};

	stopTrace();
	traced = t;
	drawTrace();
	try {
		const answer = await post('Trace', order(p), t.stop.signal);

		t.home = (await ask('Why', {pid: p.pid})).calls.filter(c => c.brought_home);
		await readTrace(t, answer);
		t.over = t.told && t.told.over ? t.told.over : 'the trace has ended';
	} catch (e) {
		t.over = e.message;
	}
	drawTrace();
}

function drawTrace() {
	const t = traced, told = t && t.told, calls = told ? told.calls : [];

	$('trace').hidden = !t;
	$('tracing').setAttribute('aria-pressed', String(!!t));
	text($('tracing'), t ? 'End the trace' : 'Trace its calls');
	if (!t)
		return;
	text($('trace-sum'), t.over ? sentenceOf(t.over) : !told ? '…'
		: `${count(calls.reduce((sum, c) => sum + c.count, 0), 'call')} in ${lasted(told.seconds * 1e6)}. All others are made where it computes.`);
	text($('trace-home'), t.home.length ? `It had to come home for ${t.home.map(c => `${c.call} (${count(c.brought_home, 'time')})`).join(', ')}.` : '');
	$('trace').querySelector('table').hidden = !calls.length;
	each($('trace-calls'), calls.slice(0, TRACED), c => c.call, () => make('tr', '', make('td', ''), make('td', ''), make('td', ''), make('td', '')), (e, c) =>
		[c.call, number(c.count), took(c.us / c.count), took(c.us)].forEach((s, i) => text(e.children[i], s)));
	each($('trace-lines'), told ? told.lines.slice(0, TRACE_LINES) : [], l => l, () => make('li', ''), (e, l) => text(e, l));
}

/* Where it may go: home first, then where there was most room when that was asked first. No button moves under the pointer. */
function targets(p) {
	const key = `${id(p)} ${p.node}`, room = n => n.name === p.home ? Infinity : n.cpus - n.programs;

	if (offered.key !== key)
		offered = {key, names: view.nodes.filter(n => n.name !== p.node && !isQuiet(n)).sort((a, b) => room(b) - room(a)).slice(0, TARGETS).map(n => n.name)};
	return offered.names.map(name => view.nodes.find(n => n.name === name)).filter(n => n);
}

/* One that is not among the buttons becomes one. */
function offer(name) {
	offered.names.push(name);
	draw();
	$('targets').lastElementChild.firstElementChild.focus();
}

async function lookAt(p, n) {
	try {
		const r = await ask('Migrate', order(p, {to: n.name, dry_run: true}));

		if (!r.possible)
			return {possible: false, text: r.refusals.length ? r.refusals[0].sentence : 'not possible'};
		return {possible: true, text: `${!r.gain ? '' : number(r.gain) === '1' ? 'as fast as here, ' : `${number(r.gain)} times as fast, `}stands still about ${still(r.freeze_us)}`};
	} catch (e) {
		return {possible: false, text: e.message};
	}
}

/* What would become of each move: asked once for each place of the process. Where it is dragged, every node says so. */
async function look(p) {
	const key = `${id(p)} ${p.node}`;

	if (lookedFor !== key)
		looks = new Map();
	else if (looking)
		return;
	lookedFor = key;
	looking = true;
	for (const n of dragging && view.nodes.length < CARDS_FROM ? view.nodes.filter(i => i.name !== p.node && !isQuiet(i)) : targets(p)) {
		const found = looks.get(n.name) || await lookAt(p, n);

		if (lookedFor !== key)
			return;
		if (looks.get(n.name) !== found) {
			looks.set(n.name, found);
			draw();
		}
	}
	looking = false;
}

/* ---- dragging ---------------------------------------------------------------------------------------------------- */

function nodeAt(event) {
	const e = document.elementFromPoint(event.clientX, event.clientY), row = e && e.closest('.node');

	return row ? row.dataset.key : null;
}

function dragBegin(event) {
	const chip = event.currentTarget, p = find(chip.dataset.process);

	if (event.button === 0 && event.pointerType !== 'touch' && p && p.home === view.self && !p.kept_until)
		dragging = {key: id(p), chip, x: event.clientX, y: event.clientY, picture: null, over: null};
}

function dragOn(event) {
	const d = dragging;

	if (!d || (!d.picture && Math.hypot(event.clientX - d.x, event.clientY - d.y) < 6))
		return;
	if (!d.picture) {
		d.picture = d.chip.cloneNode(true);
		d.picture.id = 'dragged';
		d.picture.style.width = `${d.chip.offsetWidth}px`;
		document.body.append(d.picture);
		chosen = d.key;
	}
	d.picture.style.transform = `translate(${event.clientX - 20}px, ${event.clientY - 20}px)`;
	d.over = nodeAt(event);
	draw();
}

function dragEnd(event) {
	const d = dragging, p = d && find(d.key);

	dragging = null;
	if (!d || !d.picture)
		return;
	d.picture.remove();
	draw();
	if (event.type === 'pointerup' && p && nodeAt(event) && nodeAt(event) !== p.node)
		move(p, nodeAt(event));
}

/* ---- the map ----------------------------------------------------------------------------------------------------- */

function choose(key) {
	chosen = chosen === key ? null : key;
	lookedFor = '';
	stopTrace();
	offerSignals(false);
	draw();
}

function createProcess(p) {
	const b = make('button', 'process', make('i', ''), make('span', ''), make('small', '', make('bdi', '')));

	b.dataset.process = id(p);
	b.addEventListener('click', () => choose(b.dataset.process));
	b.addEventListener('pointerdown', dragBegin);
	return make('li', '', b);
}

function drawProcess(item, p) {
	const b = item.firstElementChild, away = p.node !== p.home, [program, rest] = parts(words(p), CHIP);

	b.classList.toggle('home', !away && !p.silent);
	b.classList.toggle('away', away && !p.silent);
	b.classList.toggle('silent', !!p.silent);
	b.setAttribute('aria-pressed', String(chosen === id(p)));
	b.setAttribute('aria-label', `${words(p)}, process ${p.pid}, on ${p.node}, ${p.silent ? 'which is silent' : away ? 'away' : 'at home'}`);
	b.title = words(p);
	text(b.children[0], sign(away, p.silent));
	text(b.children[1], program);
	text(b.children[2].firstElementChild, slow.has(id(p)) ? 'moving…' : rest);
}

function createNode(n) {
	const name = make('button', 'name'), counted = make('button', 'count');

	for (const b of [name, counted])
		b.addEventListener('click', () => choose('node ' + n.name));
	return make('li', 'node', make('div', 'what', make('h3', '', name), make('small', '')), make('div', 'bar', make('i', ''), make('b', '')),
		make('div', 'track', make('ul', '')), counted, make('small', 'memory'));
}

function stateOf(n, narrow) {
	if (n.silent_s)
		return `! no answer for ${lasted(n.silent_s * 1e6)}`;
	if (isQuiet(n))
		return n.why || n.state;
	if (dragging && dragging.picture && looks.has(n.name))
		return looks.get(n.name).text;
	return narrow ? `${number(n.programs)}/${number(n.cpus)}` : `${number(n.programs)} for ${count(n.cpus, 'processor')}`;
}

function createMore(n) {
	const b = make('button', 'more');

	b.addEventListener('click', () => choose('node ' + n.name));
	return make('li', '', b);
}

/* The number of these processes, with their sign. */
function drawCount(b, n, all, label) {
	const away = all.some(p => p.node !== p.home), silent = all.some(p => p.silent);

	b.classList.toggle('silent', silent);
	b.classList.toggle('away', away && !silent);
	b.classList.toggle('home', !away && !silent);
	b.setAttribute('aria-label', `${count(all.length, label)} on ${n.name}`);
	text(b, `${sign(away, silent)} ${number(all.length)}`);
}

/* One's own processes, other programs, and behind them the outlines of those that have just left. */
function drawTrack(track, n, here) {
	const shown = here.slice(0, here.length > CHIPS ? CHIPS - 1 : CHIPS), more = here.slice(shown.length);
	const least = n.cpus * NARROWEST / (track.clientWidth * LINE / 100);
	const places = shown.map(p => ({key: id(p), wanted: wants(p), create: () => createProcess(p), draw: e => drawProcess(e, p)}));

	if (more.length)
		places.push({key: 'more', wanted: more.reduce((sum, p) => sum + wants(p), 0), create: () => createMore(n), draw: e => drawCount(e.firstElementChild, n, more, 'more process')});
	const others = places.reduce((rest, i) => rest - Math.max(least, i.wanted), isQuiet(n) ? 0 : n.programs);

	if (others > 0)
		places.push({key: 'rest', wanted: others, create: () => make('li', 'rest others', make('span', '', 'others')), draw: () => {}});
	for (const [key, l] of [...left].filter(([, i]) => i.from === n.name).slice(0, FLIGHTS))
		places.push({key: `left ${key}`, wanted: l.wanted, create: () => make('li', 'left'), draw: e => text(e, l.text)});
	each(track, places, i => i.key, i => i.create(), (e, i) => {
		e.style.width = `${Math.min(100, LINE * i.wanted / Math.max(n.cpus, 0.01))}%`;
		i.draw(e);
	});
}

/* Nothing of the user's is there, and nothing is wrong. */
const isIdle = (n, here) => !n.self && !here.length && !isQuiet(n);

function drawNode(e, n, here) {
	const part = s => e.querySelector(s), counted = part('.count');
	const full = isQuiet(n) ? 0 : LINE * n.programs / Math.max(n.cpus, 0.01);

	e.classList.toggle('quiet', isQuiet(n));
	e.classList.toggle('idle', isIdle(n, here));
	e.title = isIdle(n, here) ? `${n.name}: ${stateOf(n)}` : '';
	e.classList.toggle('over', !!dragging && dragging.over === n.name);
	e.classList.toggle('self', n.self);
	text(part('.name'), n.name);
	text(part('.what small'), stateOf(n, view.nodes.length >= CARDS_FROM));
	part('.bar i').style.width = `${Math.min(LINE, full)}%`;
	part('.bar b').style.width = `${Math.min(100 - LINE, Math.max(0, full - LINE))}%`;
	text(part('.memory'), isQuiet(n) ? '' : `${bytes(n.free)} free`);
	counted.hidden = !here.length;
	drawCount(counted, n, here, 'process');
	if (view.nodes.length < CARDS_FROM)
		drawTrack(part('.track ul'), n, here);
}

/* Who arrives last stands last, and stays there: people remember where things are. */
function inOrder(processes) {
	const key = p => `${id(p)} ${p.node}`, rank = new Map(processes.map(p => [p, arrived.get(key(p)) ?? Infinity]));

	arrived = new Map();
	processes.sort((a, b) => rank.get(a) - rank.get(b) || b.there_s - a.there_s || a.pid - b.pid);
	processes.forEach((p, i) => arrived.set(key(p), i));
	return processes;
}

function drawIdle(idle) {
	const full = idle.filter(isFull).length;

	text($('idle'), `The ${count(idle.length, 'node')} without a name ${idle.length === 1 ? 'has' : 'have'} nothing of yours: ${number(idle.length - full)} with room, ${number(full)} full.`);
}

function drawMap() {
	const by = new Map(view.nodes.map(n => [n.name, []]));
	const nodes = [...view.nodes].sort(byName);

	for (const p of inOrder(mine()))
		if (by.has(shownOn(p)))
			by.get(shownOn(p)).push(p);
	document.body.classList.toggle('dragging', !!dragging && !!dragging.picture);
	document.body.classList.toggle('many', nodes.length >= CARDS_FROM);
	document.body.classList.toggle('crowd', nodes.length >= CROWD_FROM);
	drawIdle(nodes.filter(n => isIdle(n, by.get(n.name))));
	$('empty').hidden = mine().length > 0 || view.missing.length > 0;
	$('hint').hidden = nodes.length < 2 || nodes.length >= CARDS_FROM || !mine().length;
	ordered = nodes.flatMap(n => by.get(n.name).map(id));
	each($('nodes'), nodes, n => n.name, createNode, (e, n) => drawNode(e, n, by.get(n.name)));
}

/* ---- what is chosen ---------------------------------------------------------------------------------------------- */

function drawShares(p) {
	const waits = p.waits || 0, home = p.waits_home || 0;
	const parts = [['computes', 'computes', Math.max(0, 1 - waits - home)], ['waits', 'waits for a processor', waits], ['waits-home', 'waits for its home', home]];
	const instead = p.silent ? 'Nothing is known.' : p.queued ? 'No: it has not begun.' : p.paused ? 'No: it is paused.'
		: isFrozen(p) ? 'No: it is frozen.' : p.state === 'stopped' ? 'No: it is stopped.'
		: wants(p) < 0.01 && waits <= 0.05 && home <= 0.1 ? 'It has nothing to compute now.'
		: typeof p.waits !== 'number' && home <= 0.1 ? 'Its waits have not been measured.' : '';

	$('chosen-process').classList.toggle('no-shares', !!instead);
	text($('chosen-speed'), instead ? instead : waits > 0.05 ? `No: ${percent(waits)} of the time it waits for a processor.`
		: home > 0.1 ? `No: ${percent(home)} of the time it waits for its home.` : 'Yes.');
	for (const [name, , share] of parts)
		$('shares').querySelector('.' + name).style.width = percent(share);
	each($('parts'), parts, i => i[0], i => make('li', '', make('i', i[0]), make('span', '', i[1]), make('span', '')),
		(e, i) => text(e.lastElementChild, percent(i[2])));
}

function createTarget(n) {
	const b = make('button', '', make('span', ''), make('small', ''));

	b.addEventListener('click', () => find(chosen) && move(find(chosen), n.name));
	return make('li', '', b);
}

function drawAnother(nodes) {
	$('another').hidden = !nodes.length;
	each($('another'), ['', ...nodes.sort(byName).map(n => n.name)], name => name, name => new Option(name || 'Another node …', name), () => {});
}

function drawChosenProcess(p) {
	const ours = p.home === view.self, movable = ours && !p.kept_until;

	text($('chosen-title'), words(p));
	text($('chosen-what'), `process ${p.pid}${p.silent ? '' : `, ${bytes(p.memory)}`}`);
	text($('chosen-where'), p.node === p.home ? `At home on ${p.node}.` : isFrozen(p) ? `Frozen on the disk of ${p.home}.` : `On ${p.node}; its home is ${p.home}.`);
	text($('chosen-why'), sentenceOf(p.why_there ? p.why_there.sentence : p.why));
	text($('chosen-safe'), p.safety ? `It is ${p.safe ? 'safe' : 'not safe'}: ${safe(p.safety)}.` : '');
	drawShares(p);
	text($('elsewhere'), movable ? 'Somewhere else?' : ours ? `It cannot be moved until ${p.node} answers again.` : `It was started on ${p.home}, and is moved from there.`);
	if (movable)
		look(p);
	each($('targets'), movable ? targets(p) : [], n => n.name, createTarget, (e, n) => {
		const found = looks.get(n.name), b = e.firstElementChild;

		text(b.firstElementChild, n.name === p.home ? `Bring home to ${n.name}` : `Move to ${n.name}`);
		text(b.lastElementChild, found ? found.text : '…');
		b.disabled = !!found && !found.possible;
	});
	drawAnother(movable ? view.nodes.filter(n => n.name !== p.node && !isQuiet(n) && !offered.names.includes(n.name)) : []);
	$('orders').hidden = !ours;
	text($('pin'), p.pinned ? 'Let it move again' : `Keep it on ${p.node}`);
	if (traced && traced.key !== id(p))
		stopTrace();
	drawTrace();
	text($('command'), `godwit ${traced ? 'trace' : 'why'} ${p.pid}`);
}

function drawChosenNode(n) {
	const here = mine().filter(p => shownOn(p) === n.name).sort((a, b) => a.pid - b.pid);

	text($('chosen-title'), n.name);
	text($('chosen-what'), `${stateOf(n)}. ${here.length ? `${count(here.length, 'process')} of yours:` : 'None of your processes is there.'}`);
	each($('inside'), here.slice(0, LISTED), id, createProcess, drawProcess);
	text($('command'), here.length > LISTED ? `${here.length - LISTED} more: godwit ps --cluster` : 'godwit nodes');
}

function drawChosen() {
	const p = find(chosen), n = view.nodes.find(i => 'node ' + i.name === chosen);

	$('chosen').hidden = !p && !n;
	$('chosen-process').hidden = !p;
	$('inside').hidden = !n;
	if (p)
		drawChosenProcess(p);
	else if (n)
		drawChosenNode(n);
}

/* ---- where each process was -------------------------------------------------------------------------------------- */

const lane = e => `${e.pid}/${e.start}`;

const figure = (l, name) => l.process ? l.process[name] || 0 : -1;
const place = l => l.stays[l.stays.length - 1].node;
/* The first one, and then those of godwit top. */
const ORDERS = {
	'Latest first': (a, b) => b.moved - a.moved,
	'By waits': (a, b) => Math.floor(10 * figure(b, 'waits')) - Math.floor(10 * figure(a, 'waits')) || Math.floor(4 * figure(b, 'cpu')) - Math.floor(4 * figure(a, 'cpu')),
	'By CPU': (a, b) => figure(b, 'cpu') - figure(a, 'cpu'),
	'By memory': (a, b) => figure(b, 'memory') - figure(a, 'memory'),
	'By process id': (a, b) => a.pid - b.pid,
	'By name': (a, b) => a.words.localeCompare(b.words, 'en', {numeric: true}),
	'By place': (a, b) => place(a).localeCompare(place(b), 'en', {numeric: true}),
};

/* Where each process was: [{key, words, stays: [{node, home, from, to, why}], moved, process}], in the chosen order. */
function lanes(now, known, span) {
	const all = new Map(), begin = now - span, by = ORDERS[$('order').value];
	const get = (e, home) => {
		if (!all.has(lane(e)))
			all.set(lane(e), {key: lane(e), pid: e.pid, words: words(e), home, stays: [], moved: 0, over: false});
		return all.get(lane(e));
	};
	const stay = (l, node, from, why) => {
		const last = l.stays[l.stays.length - 1];

		if (last)
			last.to = from;
		l.stays.push({node, from: Math.max(from, begin), to: now, why, away: node !== l.home});
	};

	for (const e of known.filter(i => i.time_us >= begin)) {
		const l = get(e, view.self);

		l.words = words(e);
		if (!l.stays.length && e.event !== 'begun')
			stay(l, e.from || e.node, e.begun_us, '');
		l.moved = e.time_us;
		if (['begun', 'moved', 'home'].includes(e.event))
			stay(l, e.node, e.time_us, e.event === 'begun' ? 'began' : e.short || e.why);
		else if (['ended', 'lost'].includes(e.event)) {
			l.stays[l.stays.length - 1].to = e.time_us;
			l.over = e.event === 'lost' ? `lost: ${e.why}` : e.signal ? `ended by signal ${e.signal}` : e.exit ? `ended with exit code ${e.exit}` : 'ended';
		}
	}
	for (const p of mine()) {
		const l = get(p, p.home), last = l.stays[l.stays.length - 1];

		l.words = words(p);
		l.process = p;
		if (!last || last.node !== p.node)
			stay(l, p.node, now - p.there_s * 1e6, '');
		if (p.why_there)
			l.stays[l.stays.length - 1].why = p.why_there.short;
	}
	return [...all.values()].sort((a, b) => (reverse ? -1 : 1) * by(a, b) || a.pid - b.pid);
}

function drawLane(e, l, now, span) {
	const [program, rest] = parts(l.words, LANE), at = us => 100 * (us - now + span) / span;

	text(e.children[0].firstElementChild, program);
	text(e.children[0].lastElementChild, ` ${rest}`);
	e.children[0].title = `${l.words}, process ${l.pid}`;
	each(e.children[1], l.stays.filter(s => s.to > now - span), s => l.stays.indexOf(s), () => make('li', '', make('b', ''), make('span', '')), (item, s) => {
		const ended = l.over && s === l.stays[l.stays.length - 1];

		item.className = s.away ? 'away' : 'home';
		item.style.left = `${at(s.from)}%`;
		item.style.width = `${Math.max(0.4, at(s.to) - at(s.from))}%`;
		text(item.firstElementChild, s.node);
		text(item.lastElementChild, ` ${ended ? l.over : s.why}`);
		item.title = `${when(s.from, span)} to ${s.to === now ? 'now' : when(s.to, span)} on ${s.node}${s.why ? `: ${s.why}` : ''}${ended ? `; ${l.over}` : ''}`;
	});
}

const spanOf = () => $('span').value * HOUR_US;
const when = (us, span) => span <= HOUR_US ? clock(us) : new Date(us / 1000).toLocaleString('en-GB', {weekday: 'short', day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit'});

/* Of the last hour the events are here; of what was before, the daemon tells those that are looked for. */
async function findPast() {
	const span = spanOf(), find = $('filter').value.trim(), key = `${span} ${find}`;
	let found;

	if (span === HOUR_US) {
		past = null;
		return;
	}
	if (past && past.key === key && Date.now() < pastUntil)
		return;
	pastUntil = Date.now() + FIND_EVERY_MS;
	found = await ask('History', {since_us: Math.round(Date.now() * 1000 - span), last: FOUND, ...find && {find}});
	if (key === `${spanOf()} ${$('filter').value.trim()}`) /* else another answer is under way */
		past = {key, events: intact(found.events)};
}

/* No wider than what there is to be seen. */
function scale(all, now, whole) {
	const first = Math.min(now, ...all.map(l => l.stays[0].from));

	return SCALES_US.find(us => us >= now - first && us < whole) || whole;
}

const says = (l, wanted) => `${l.words} ${l.pid} ${l.stays.map(s => `${s.node} ${s.why}`).join(' ')} ${l.over || ''}`.toLowerCase().includes(wanted);

/* Returns those of the page that is open. */
function drawPages(found) {
	const last = Math.max(0, Math.ceil(found.length / LISTED) - 1), paged = lanesOpen && last > 0;

	page = lanesOpen ? Math.min(page, last) : 0;
	$('hour-all').hidden = found.length <= LANES;
	text($('hour-all'), lanesOpen ? 'Show fewer' : `Show all ${number(found.length)}`);
	$('page-back').hidden = $('page-on').hidden = !paged;
	$('page-back').disabled = !page;
	$('page-on').disabled = page === last;
	text($('page'), paged ? `${number(page * LISTED + 1)} to ${number(Math.min(found.length, (page + 1) * LISTED))} of ${number(found.length)}` : '');
	return lanesOpen ? found.slice(page * LISTED, (page + 1) * LISTED) : found.slice(0, LANES);
}

function drawHour() {
	const now = view.time * 1e6, wanted = $('filter').value.trim().toLowerCase(), whole = past ? spanOf() : HOUR_US;
	const found = lanes(now, past ? past.events : events, whole).filter(l => !wanted || (past && l.moved) || says(l, wanted));
	const shown = drawPages(found), span = scale(shown, now, whole), tick = us => span <= HOUR_US ? clock(us).slice(0, 5) : when(us, span);

	$('no-hour').hidden = found.length > 0;
	text($('no-hour'), wanted ? 'None of your processes is found.' : 'None of your processes was under Godwit.');
	text($('log'), `godwit log --since ${$('span').value}h`);
	$('hour').nextElementSibling.hidden = !found.length;
	text($('hour-begin'), tick(now - span));
	text($('hour-half'), tick(now - span / 2));
	text($('hour-bound'), past && past.events.length >= FOUND ? `The newest ${number(FOUND)} events only, since ${when(past.events[0].time_us, span)}. A name finds older ones.` : '');
	each($('hour'), shown, l => l.key, () => make('li', '', make('p', '', make('b', ''), make('span', '')), make('ul', '')), (e, l) => drawLane(e, l, now, span));
}

/* While somebody types, the daemon is not asked for each letter. */
let typing = 0;

function changeSearch() {
	clearTimeout(typing);
	draw();
	typing = setTimeout(async () => {
		try {
			await findPast();
			draw();
		} catch (e) {
			say(e.message);
		}
	}, TYPED_MS);
}

/* ---- since yesterday --------------------------------------------------------------------------------------------- */

const SVG = 'http://www.w3.org/2000/svg', FULL = 70; /* the line, in % of the height */

/* An area above the floor for each run of known values. */
function area(values, height, floor) {
	let path = '', open = false;

	values.forEach((v, i) => {
		if (v === null || v === undefined) {
			path += open ? `V${floor}Z` : '';
			open = false;
			return;
		}
		path += open ? `L${i} ${floor - height(v)}` : `M${i} ${floor}L${i} ${floor - height(v)}`;
		open = true;
		if (i === values.length - 1 || values[i + 1] === null)
			path += `H${i + 0.9}`;
	});
	return path + (open ? `V${floor}Z` : '');
}

function createDay() {
	const svg = document.createElementNS(SVG, 'svg');

	svg.setAttribute('preserveAspectRatio', 'none');
	svg.setAttribute('viewBox', '0 0 96 130');
	svg.setAttribute('aria-hidden', 'true');
	for (const name of ['wanted', 'much', 'line', 'used']) {
		const path = document.createElementNS(SVG, 'path');

		path.setAttribute('class', name);
		svg.append(path);
	}
	return make('li', '', make('p', '', make('b', ''), make('small', '')), svg, make('p', 'axis', make('span', ''), make('span', '', 'memory in use'), make('span', '', 'now')));
}

function drawDay(e, n) {
	const most = n.programs.reduce((best, v, i) => v !== null && (best < 0 || v > n.programs[best]) ? i : best, -1), paths = e.querySelectorAll('path');
	const share = v => FULL * v / n.cpus, cut = v => Math.min(100, v);
	const full = most >= 0 && n.programs[most] > n.cpus * 1.05, at = i => clock((day.time - (95 - i) * 900) * 1e6).slice(0, 5);

	text(e.querySelector('b'), n.name);
	text(e.querySelector('small'), most < 0 ? 'not heard of' : full ? `most: ${number(n.programs[most])} for ${number(n.cpus)}, at ${at(most)}` : 'never full');
	paths[0].setAttribute('d', area(n.programs, v => cut(share(v)), 100));
	paths[1].setAttribute('d', area(n.programs.map(v => v !== null && v > n.cpus ? v : null), v => cut(share(v)) - FULL, 100 - FULL));
	paths[2].setAttribute('d', `M0 ${100 - FULL}H96`);
	paths[3].setAttribute('d', area(n.memory, v => 22 * v, 130));
	text(e.querySelector('.axis span'), at(0));
}

function drawDays() {
	const by = new Map((day ? day.nodes : []).map(n => [n.name, n])), used = new Set(mine().map(p => p.node));
	const known = view.nodes.filter(n => by.has(n.name) && by.get(n.name).cpus > 0)
		.sort((a, b) => b.self - a.self || used.has(b.name) - used.has(a.name) || byName(a, b));
	const shown = known.slice(0, Math.min(DAYS_MOST, Math.max(DAYS, known.findLastIndex(n => used.has(n.name)) + 1)));

	text($('days-more'), known.length > shown.length ? `and ${count(known.length - shown.length, 'more node')}` : '');
	each($('days'), shown.map(n => by.get(n.name)), n => n.name, createDay, drawDay);
}

/* ---- the rest of the page ---------------------------------------------------------------------------------------- */

function drawLatest() {
	const shown = events.filter(e => ['moved', 'home', 'lost'].includes(e.event)).slice(-LATEST).reverse();

	$('no-moves').hidden = shown.length > 0;
	each($('latest'), shown, e => `${e.time_us}/${e.pid}`, () => make('li', '', make('b', ''), make('span', ''), make('small', '')), (item, e) => {
		text(item.children[0], parts(words(e), CHIP).join(' '));
		text(item.children[1], e.event === 'lost' ? `lost on ${e.node}` : `${e.from} → ${e.node}`);
		text(item.children[2], `${clock(e.time_us)}. ${sentenceOf(e.event === 'lost' ? e.why : e.short)}${e.freeze_us ? ` It stood still for ${still(e.freeze_us)}.` : ''}`);
	});
}

/* For screen readers, which say what changes: so nothing here counts seconds, and news come every 10 s at most. */
function speak(alert) {
	text($('alert'), alert);
	if (!view || Date.now() < spokenUntil || $('news').textContent === safe(view.answers[2].text))
		return;
	text($('news'), view.answers[2].text);
	spokenUntil = Date.now() + SPOKEN_MS;
}

function alarms(silent, lost) {
	return [...silent.length > NAMED ? [`${number(silent.length)} nodes do not answer: ${some(silent.map(m => m.node))}`]
		: silent.map(m => `${m.node} has not answered for ${lasted(m.silent_s * 1e6)}.`),
	...lost.slice(0, NAMED).map(e => `${brief(words(e), 60)} was lost on ${e.node} at ${clock(e.time_us)}: ${e.why}. Unless godwit run --retry has done so, start it again.`),
	...lost.length > NAMED ? ['More were lost: godwit ps --ended lists them.'] : []];
}

function drawHead() {
	const silent = view.missing.filter(m => m.silent_s), others = view.missing.filter(m => !m.silent_s), all = mine(), lost = intact(view.lost || []);

	text($('where'), `${count(view.nodes.length, 'node')}, ${count(view.nodes.reduce((sum, n) => sum + n.cpus, 0), 'processor')}. You are ${view.user} on ${view.self}.`
		+ (others.length ? ` ${count(others.length, 'node')} did not answer: ${some(others.map(m => m.node))}` : ''));
	$('alarm').hidden = !silent.length && !lost.length;
	text($('alarm'), alarms(silent, lost).join('\n'));
	speak([...silent.slice(0, NAMED).map(m => `${m.node} does not answer.`), ...lost.slice(0, NAMED).map(e => `${words(e)} was lost.`)].join(' '));
	document.title = silent.length ? `! ${silent[0].node} is silent` : `${all.length} run, ${all.filter(p => p.node !== p.home).length} away`;
	each($('answers'), view.answers, a => a.question, () => make('div', '', make('h2', ''), make('p', ''), make('small', '')), (e, a) => {
		text(e.children[0], a.question);
		text(e.children[1], a.text.replaceAll('-', '-\u2060')); /* no line ends inside of --seed */
		text(e.children[2], a.more);
	});
}

function draw() {
	$('columns').hidden = false;
	drawHead();
	drawMap();
	drawChosen();
	drawLatest();
	drawHour();
	drawDays();
}

/* ---- news -------------------------------------------------------------------------------------------------------- */

const chips = () => new Map([...document.querySelectorAll('#nodes .process')].map(e => [e.dataset.process, e]));

/* Notes what has changed since the last view, and returns who has moved. */
function compare(before) {
	const old = new Map(before.map(p => [id(p), p])), was = p => old.get(id(p)) || {};
	const moved = mine().filter(p => was(p).node && was(p).node !== p.node);

	left = new Map([...left].filter(([, l]) => l.until > Date.now()));
	for (const p of moved)
		left.set(id(p), {from: was(p).node, wanted: wants(was(p)), text: `${p.comm}\n→ ${p.node}`, until: Date.now() + LEFT_MS});
	slow = new Set(view.processes.filter(p => p.state === 'moving' && was(p).state === 'moving').map(id));
	return moved.map(id);
}

/* Who has moved flies there, once, and stands out for a while. */
function fly(before, moved) {
	const now = chips();

	for (const key of moved.filter(i => now.has(i))) {
		const e = now.get(key), from = before.get(key), to = e.getBoundingClientRect();

		e.classList.add('new');
		if (from && moved.length <= FLIGHTS && !matchMedia('(prefers-reduced-motion: reduce)').matches)
			e.animate([{transform: `translate(${from.x - to.x}px, ${from.y - to.y}px)`}, {transform: 'none'}], {duration: 700, easing: 'ease-out'});
	}
}

function noNews(e) {
	document.body.classList.add('stale');
	$('columns').inert = true;
	$('alarm').hidden = false;
	text($('alarm'), !e.status ? 'godwit web has ended. Start it again, and open the address that it prints.'
		: view ? `No news since ${clock(view.time * 1e6)}. Trying again: ${e.message}.` : e.message);
	speak('No news come.');
	document.title = '! no news';
}

async function refresh() {
	try {
		const after = events.length ? events[events.length - 1].time_us + 1 : 0;
		const newest = {last: EVENTS, since_us: view && after > (view.time + 60) * 1e6 ? 0 : after}; // the clock may have been set back
		const [next, history] = await Promise.all([ask('Cluster', {all: everybody}), ask('History', newest)]);
		const before = new Map([...chips()].map(([key, e]) => [key, e.getBoundingClientRect()]));
		const old = view ? view.processes : [];

		view = next;
		events = [...events.filter(e => e.time_us < newest.since_us), ...intact(history.events)].filter((e, i, all) => e.time_us > next.time * 1e6 - HOUR_US || i >= all.length - KEPT);
		if (Date.now() > dayUntil) {
			dayUntil = Date.now() + DAY_EVERY_MS;
			day = await ask('Day', {});
		}
		await findPast();
		document.body.classList.remove('stale');
		$('columns').inert = false;
		const moved = compare(old);

		draw();
		fly(before, moved);
	} catch (e) {
		noNews(e);
	}
}

async function live() {
	if (Date.now() > saidUntil)
		$('said').classList.remove('open');
	if (!document.hidden && !frozen)
		await refresh();
	setTimeout(live, EVERY_MS);
}

document.addEventListener('pointerup', event => { pointed = {x: event.clientX, y: event.clientY}; });
document.addEventListener('pointermove', dragOn);
document.addEventListener('pointerup', dragEnd);
document.addEventListener('pointercancel', dragEnd);

/* ---- keys -------------------------------------------------------------------------------------------------------- */

function freeze() {
	frozen = !frozen;
	$('pause').setAttribute('aria-pressed', String(frozen));
	text($('pause'), frozen ? `Paused at ${clock(view.time * 1e6)}. Go on` : 'Pause');
}

/* The processes in the order of the nodes. */
function step(by) {
	const at = ordered.indexOf(chosen), next = ordered[at < 0 ? 0 : Math.min(ordered.length - 1, Math.max(0, at + by))];
	const chip = chips().get(next);

	if (chip)
		chip.focus();
	if (next && next !== chosen)
		choose(next);
}

function search() {
	$('filter').focus();
}

function sortBy(by) {
	$('order').selectedIndex = ($('order').selectedIndex + by + $('order').length) % $('order').length;
	draw();
}

const KEYS = {
	s: () => $('order').focus(), '<': () => sortBy(-1), '>': () => sortBy(1), r: () => { reverse = !reverse; draw(); },
	w: () => $('chosen').focus(),
	ArrowDown: () => step(1), ArrowRight: () => step(1), ArrowUp: () => step(-1), ArrowLeft: () => step(-1),
	b: () => $('said').classList.contains('open') && back && $('said').lastElementChild.click(),
	u: () => { everybody = !everybody; refresh(); },
	z: freeze, '/': search, '?': () => { $('keys').open = !$('keys').open; $('keys').scrollIntoView({block: 'nearest'}); },
};
const KEYS_OF_ONE = { /* that is chosen, and was started here */
	m: () => $('targets').querySelector('button:enabled') && $('targets').querySelector('button:enabled').focus(),
	h: p => p.node !== p.home && move(p, p.home),
	p: p => pin(p),
	k: () => offerSignals(true),
	t: p => traced ? endTrace() : trace(p),
};

function onKey(event) {
	const p = view && find(chosen), key = event.key, known = KEYS[key] || (p && p.home === view.self && KEYS_OF_ONE[key]);

	pointed = null;
	if (key === 'Escape') {
		dragEnd(event);
		if (view && chosen)
			choose(chosen);
		document.activeElement.blur();
	}
	if (!view || $('columns').inert || !known || event.ctrlKey || event.altKey || event.metaKey || event.target.matches('input, select'))
		return;
	event.preventDefault();
	known(p);
}

document.addEventListener('keydown', onKey);
$('pause').addEventListener('click', () => view && freeze());
$('filter').addEventListener('input', () => view && changeSearch());
$('span').addEventListener('change', () => view && changeSearch());
$('hour-all').addEventListener('click', () => { lanesOpen = !lanesOpen; draw(); });
$('page-back').addEventListener('click', () => { page--; draw(); });
$('page-on').addEventListener('click', () => { page++; draw(); });
$('order').append(...Object.keys(ORDERS).map(name => new Option(name)));
$('order').addEventListener('change', draw);
$('another').addEventListener('change', () => $('another').value && offer($('another').value));
$('signal').addEventListener('click', () => offerSignals($('signals').hidden));
$('tracing').addEventListener('click', () => traced ? endTrace() : find(chosen) && trace(find(chosen)));
$('pin').addEventListener('click', () => find(chosen) && pin(find(chosen)));
$('said').lastElementChild.addEventListener('click', () => back && find(back.key) && move(find(back.key), back.to, true));
live();
