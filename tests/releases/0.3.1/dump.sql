--
-- PostgreSQL database dump
--

\restrict fSOtCF0Zwu0TBxZ4e7TPAMOlaofdpetVcZDguzDzBhEEz5D4uobih6PZ2dvCbQN

-- Dumped from database version 15.20 (Debian 15.20-0+deb12u1)
-- Dumped by pg_dump version 15.20 (Debian 15.20-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: gundb; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA gundb;


ALTER SCHEMA gundb OWNER TO postgres;

--
-- Name: tracked; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA tracked;


ALTER SCHEMA tracked OWNER TO postgres;

--
-- Name: SCHEMA tracked; Type: COMMENT; Schema: -; Owner: postgres
--

COMMENT ON SCHEMA tracked IS 'Histories of tracked tables: a stream for each (gundb.track_table)';


--
-- Name: gundb; Type: EXTENSION; Schema: -; Owner: -
--

CREATE EXTENSION IF NOT EXISTS gundb WITH SCHEMA gundb;


--
-- Name: EXTENSION gundb; Type: COMMENT; Schema: -; Owner: 
--

COMMENT ON EXTENSION gundb IS 'Always locally writable, multi-master, conflict-free event sourcing';


--
-- Name: count_events(jsonb, gundb.event); Type: FUNCTION; Schema: public; Owner: postgres
--

CREATE FUNCTION public.count_events(state jsonb, event gundb.event) RETURNS jsonb
    LANGUAGE sql IMMUTABLE
    AS $$SELECT pg_catalog.jsonb_build_object('n', coalesce((state->>'n')::int, 0) + 1, 'last', event.type)$$;


ALTER FUNCTION public.count_events(state jsonb, event gundb.event) OWNER TO postgres;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: definition; Type: TABLE; Schema: gundb; Owner: postgres
--

CREATE TABLE gundb.definition (
)
INHERITS (gundb.event);


ALTER TABLE gundb.definition OWNER TO postgres;

--
-- Name: TABLE definition; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON TABLE gundb.definition IS 'The system stream: streams, event types and sites, as events.';


--
-- Name: COLUMN definition.site; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN definition.lane; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN definition.seq; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN definition.hlc; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN definition.xact; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN definition.epoch; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN definition.id; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN definition.chain; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN definition.salt; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN definition.type; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN definition.key; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN definition.data; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.data IS 'Content of the event.';


--
-- Name: COLUMN definition.meta; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: audit; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.audit (
)
INHERITS (gundb.event);


ALTER TABLE public.audit OWNER TO postgres;

--
-- Name: TABLE audit; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.audit IS 'gundb stream "audit"';


--
-- Name: COLUMN audit.site; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN audit.lane; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN audit.seq; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN audit.hlc; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN audit.xact; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN audit.epoch; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN audit.id; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN audit.chain; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN audit.salt; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN audit.type; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN audit.key; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN audit.data; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.data IS 'Content of the event.';


--
-- Name: COLUMN audit.meta; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: counted; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.counted (
    key text NOT NULL,
    state jsonb DEFAULT public.count_events(NULL::jsonb, NULL::gundb.event)
)
WITH (fillfactor='80');


ALTER TABLE public.counted OWNER TO postgres;

--
-- Name: TABLE counted; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.counted IS 'gundb view of stream "moves"';


--
-- Name: merged; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.merged (
    id integer NOT NULL,
    n gundb.pncounter,
    words gundb.set,
    note gundb.lww
);


ALTER TABLE public.merged OWNER TO postgres;

--
-- Name: moves; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.moves (
)
INHERITS (gundb.event);


ALTER TABLE public.moves OWNER TO postgres;

--
-- Name: TABLE moves; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.moves IS 'gundb stream "moves"';


--
-- Name: COLUMN moves.site; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN moves.lane; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN moves.seq; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN moves.hlc; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN moves.xact; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN moves.epoch; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN moves.id; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN moves.chain; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN moves.salt; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN moves.type; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN moves.key; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN moves.data; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.data IS 'Content of the event.';


--
-- Name: COLUMN moves.meta; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: product; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.product (
    id integer NOT NULL,
    title text NOT NULL,
    price numeric(8,2)
);


ALTER TABLE public.product OWNER TO postgres;

--
-- Name: product_id_seq; Type: SEQUENCE; Schema: public; Owner: postgres
--

CREATE SEQUENCE public.product_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


ALTER TABLE public.product_id_seq OWNER TO postgres;

--
-- Name: product_id_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: postgres
--

ALTER SEQUENCE public.product_id_seq OWNED BY public.product.id;


--
-- Name: stock; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.stock (
    key text NOT NULL,
    total numeric,
    events bigint,
    mean numeric,
    "least" timestamp with time zone,
    most date,
    last text,
    first jsonb,
    latest text,
    places text[],
    labels text[],
    sure text[],
    is_on boolean,
    is_off boolean,
    notes jsonb
)
WITH (fillfactor='80');


ALTER TABLE public.stock OWNER TO postgres;

--
-- Name: TABLE stock; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.stock IS 'gundb view of stream "moves"';


--
-- Name: product; Type: TABLE; Schema: tracked; Owner: postgres
--

CREATE TABLE tracked.product (
)
INHERITS (gundb.event);


ALTER TABLE tracked.product OWNER TO postgres;

--
-- Name: TABLE product; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON TABLE tracked.product IS 'gundb stream "product"';


--
-- Name: COLUMN product.site; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN product.lane; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN product.seq; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN product.hlc; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN product.xact; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN product.epoch; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN product.id; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN product.chain; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN product.salt; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN product.type; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN product.key; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN product.data; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.data IS 'Content of the event.';


--
-- Name: COLUMN product.meta; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: definition data; Type: DEFAULT; Schema: gundb; Owner: postgres
--

ALTER TABLE ONLY gundb.definition ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: definition meta; Type: DEFAULT; Schema: gundb; Owner: postgres
--

ALTER TABLE ONLY gundb.definition ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Name: audit data; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.audit ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: audit meta; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.audit ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Name: moves data; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.moves ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: moves meta; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.moves ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Name: product id; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.product ALTER COLUMN id SET DEFAULT nextval('public.product_id_seq'::regclass);


--
-- Name: product data; Type: DEFAULT; Schema: tracked; Owner: postgres
--

ALTER TABLE ONLY tracked.product ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: product meta; Type: DEFAULT; Schema: tracked; Owner: postgres
--

ALTER TABLE ONLY tracked.product ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Data for Name: adoption; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.adoption (name, problem, since, tries, made) FROM stdin;
\.


--
-- Data for Name: consumer_option; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.consumer_option (name, reverted) FROM stdin;
\.


--
-- Data for Name: consumer_skipped; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.consumer_skipped (consumer, stream, id) FROM stdin;
\.


--
-- Data for Name: consumer_state; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.consumer_state (name, stream, types, "position", owner, created, moved) FROM stdin;
reader	moves	\N	{"b108534c-333c-43ab-a344-597fae73523e": {"64ef4575-f69c-5105-9bc1-996c1d228e93": {"eac8fe8c16cf-0": 60}}}	postgres	2026-12-25 06:42:58.321986+00	2026-12-25 06:42:58.33019+00
\.


--
-- Data for Name: definer; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.definer (site, since) FROM stdin;
6e618236-e45a-455e-96a8-bf847cb37085	2026-12-25 06:43:00.523541+00
b108534c-333c-43ab-a344-597fae73523e	2026-12-25 06:43:00.523541+00
\.


--
-- Data for Name: definition; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.definition (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	1	2026-12-25T06:42:58.066Z-0000	2026-12-25T06:42:58.066Z-0000	0	01a2abf0-3d92-7000-9250-a0c55e37b4cb	e3114de28e1d1aaf40e0234d999bee87	8f2e16d3-7594-b7f4-d27d-1396252510e5	SiteNamed	b108534c-333c-43ab-a344-597fae73523e	{"name": "paris", "site": "b108534c-333c-43ab-a344-597fae73523e"}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	2	2026-12-25T06:42:58.114Z-0000	2026-12-25T06:42:58.114Z-0000	0	01a2abf0-3dc2-7000-8bb2-9180314b3206	ae47c64a7c16f80dd04695698672f70f	779a01f4-50dc-f06b-f66e-f63a905a45c0	StreamDeclared	moves	{"name": "moves", "closed": false}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	3	2026-12-25T06:42:58.159Z-0000	2026-12-25T06:42:58.159Z-0000	0	01a2abf0-3def-7000-ba71-4634feb6d963	e910c0e3f415e36f70612e9ab13bf2e8	d61377ca-e34c-4002-ea2a-dfb03719bc99	StreamDeclared	audit	{"name": "audit", "closed": false}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	4	2026-12-25T06:42:58.191Z-0000	2026-12-25T06:42:58.191Z-0000	0	01a2abf0-3e0f-7000-850f-7f5930d464c2	f16c903de209b26880af95b608d25fb2	6cccc27b-5264-ba74-ef1b-03eeb01b087e	EventDefined	moves	{"type": "Checked", "schema": {"required": ["qty"]}, "stream": "moves", "version": 1}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	5	2026-12-25T06:42:58.435Z-0000	2026-12-25T06:42:58.435Z-0000	0	01a2abf0-3f03-7000-8654-2ac370bd16d5	11e5630777aa45c2a48afb97114c86cc	7bed7264-8cd1-eb61-a0d9-62667a3cef68	StreamDeclared	product	{"name": "product", "closed": false}	{}
6e618236-e45a-455e-96a8-bf847cb37085	2ca3071256bd-0	1	2026-12-25T06:42:59.937Z-0000	2026-12-25T06:42:59.937Z-0000	0	01a2abf0-44d8-772b-91cf-0e0c0d89b680	035fc25b880ab6cf2a0a7701b84ab94c	0f9898b2-0eb4-72e7-fa5d-16f3eae85bce	SiteNamed	6e618236-e45a-455e-96a8-bf847cb37085	{"name": "boat", "site": "6e618236-e45a-455e-96a8-bf847cb37085"}	{}
\.


--
-- Data for Name: dismissed; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.dismissed (site, run, since) FROM stdin;
\.


--
-- Data for Name: epoch; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.epoch (site, run, number, clock, since) FROM stdin;
b108534c-333c-43ab-a344-597fae73523e	258148984952527	0	{}	2026-12-25T06:42:58.031Z-0000
b108534c-333c-43ab-a344-597fae73523e	32704430796251	0	{"b108534c-333c-43ab-a344-597fae73523e": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"eac8fe8c16cf-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"eac8fe8c16cf-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"eac8fe8c16cf-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"eac8fe8c16cf-0": 5}}}	2026-12-25T06:43:03.066Z-0001
6e618236-e45a-455e-96a8-bf847cb37085	49078709933757	0	{}	\N
6e618236-e45a-455e-96a8-bf847cb37085	49078709933757	1	{"b108534c-333c-43ab-a344-597fae73523e": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"eac8fe8c16cf-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"eac8fe8c16cf-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"1dbe97faeddb-0": 1, "eac8fe8c16cf-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"eac8fe8c16cf-0": 5}}}	\N
b108534c-333c-43ab-a344-597fae73523e	32704430796251	1	{"6e618236-e45a-455e-96a8-bf847cb37085": {"64ef4575-f69c-5105-9bc1-996c1d228e93": {"2ca3071256bd-0": 2}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"2ca3071256bd-0": 1}}, "b108534c-333c-43ab-a344-597fae73523e": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"eac8fe8c16cf-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"eac8fe8c16cf-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"eac8fe8c16cf-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"eac8fe8c16cf-0": 5}}}	2026-12-25T06:43:03.066Z-0004
\.


--
-- Data for Name: epoch_block; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.epoch_block (site, run, number, clock, since, later, thinned) FROM stdin;
\.


--
-- Data for Name: inbox; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.inbox (peer, site, run, number, part, is_last, bundle, since) FROM stdin;
\.


--
-- Data for Name: known_links; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.known_links (is_one, known) FROM stdin;
\.


--
-- Data for Name: left_stream; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.left_stream (name, since, declared_by) FROM stdin;
\.


--
-- Data for Name: own_run; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.own_run (site, run, previous, started) FROM stdin;
b108534c-333c-43ab-a344-597fae73523e	258148984952527	\N	2026-12-25T06:42:58.031Z-0000
b108534c-333c-43ab-a344-597fae73523e	32704430796251	258148984952527	2026-12-25T06:43:03.066Z-0001
\.


--
-- Data for Name: peer; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peer (name, url, push, pull, accept, options, paused_since, paused_reason, added) FROM stdin;
tokyo	file:///media/stick	{moves}	{*}	any	{}	\N	\N	2026-12-25 06:42:58.333997+00
hub	postgres://paris@hub.invalid/shop	{*}	{*}	any	{}	2026-12-25 06:42:58.34428+00	recorded	2026-12-25 06:42:58.342045+00
\.


--
-- Data for Name: peer_grant; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peer_grant (role, push, pull, accept, granted) FROM stdin;
\.


--
-- Data for Name: peering; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peering (began) FROM stdin;
2026-12-25 06:42:58.333997+00
\.


--
-- Data for Name: refused; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.refused (dot, chain, kind, reason, since, tries, transaction) FROM stdin;
\.


--
-- Data for Name: reverting; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.reverting (stream) FROM stdin;
moves
\.


--
-- Data for Name: span; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.span (site, xact, hlc, stream, events) FROM stdin;
b108534c-333c-43ab-a344-597fae73523e	2026-12-25T06:42:58.315Z-0000	2026-12-25T06:42:58.315Z-0001	64ef4575-f69c-5105-9bc1-996c1d228e93	1
b108534c-333c-43ab-a344-597fae73523e	2026-12-25T06:42:58.315Z-0000	2026-12-25T06:42:58.315Z-0001	20fe9d37-b26f-5002-8861-80470dfa32b6	1
b108534c-333c-43ab-a344-597fae73523e	2026-12-25T06:42:58.435Z-0000	2026-12-25T06:42:58.436Z-0001	6658f1db-a14e-57f0-9b7a-ac1e62b9164f	1
b108534c-333c-43ab-a344-597fae73523e	2026-12-25T06:42:58.435Z-0000	2026-12-25T06:42:58.436Z-0001	5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36	2
\.


--
-- Data for Name: staged; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.staged (site, run, xact, "greatest", dot, kind, stream, until, accepted, reason, since, tries, document, sqlstate) FROM stdin;
\.


--
-- Data for Name: view_definition; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_definition (relation, number, stream, columns, key, types, filter, deletes, strict, initial) FROM stdin;
public.stock	1	moves	{\n    "total": {"fold": "sum", "value": {"Moved": "qty", "Taken": "-qty"}}, "events": {"fold": "count"}, "mean": {"fold": "avg", "value": "qty"},\n    "least": {"fold": "min", "value": "at", "type": "timestamptz"}, "most": {"fold": "max", "value": "day", "type": "date"},\n    "last": {"fold": "lww", "value": "place"}, "first": {"fold": "fww", "value": "document", "type": "jsonb"},\n    "latest": {"fold": "lww", "value": "place", "by": "at"}, "places": {"fold": "mv", "value": "place"},\n    "labels": {"fold": "set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},\n    "sure": {"fold": "rw_set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},\n    "is_on": {"fold": "flag", "value": {"Switched": "on"}}, "is_off": {"fold": "dw_flag", "value": {"Switched": "on"}},\n    "notes": {"fold": "map", "key": {"Noted": "name"}, "value": {"Noted": "note"}, "remove": {"Erased": "name"}}}	@key	\N	\N	{Gone}	f	\N
public.counted	2	moves	{}	@key	\N	\N	{}	f	{}
\.


--
-- Data for Name: view_late; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_late (view, key, shown, dot, again, reason, sqlstate, since, tries, tried) FROM stdin;
\.


--
-- Data for Name: view_pending; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_pending (view, key, dot, reason, sqlstate, refused, since, tries) FROM stdin;
1	k5	b108534c-333c-43ab-a344-597fae73523e/64ef4575-f69c-5105-9bc1-996c1d228e93/eac8fe8c16cf-0/69	column "total", path qty: "no number" is not a number	22P02	f	2026-12-25 06:42:58.286163+00	1
\.


--
-- Data for Name: view_skipped; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_skipped (view, lane, events) FROM stdin;
\.


--
-- Data for Name: view_state; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_state (view, key, state) FROM stdin;
1	\\x02026b30	\\x01010101a2abf03e4b0005b108534c333c43aba344597fae73523eeac8fe8c16cf0000070001a2abf03e4e000ab108534c333c43aba344597fae73523eeac8fe8c16cf0000380000080e010803333738020805080333373803010414323032362d30332d30325430383a30383a30305a0401050a323032362d30322d313806010001a2abf03e4e000ab108534c333c43aba344597fae73523eeac8fe8c16cf00003800010207706c616365203207010001a2abf03e4b0005b108534c333c43aba344597fae73523eeac8fe8c16cf000007000107087b226e223a20377d0601010214323032362d30332d30395430383a30353a30305a01a2abf03e4c0019b108534c333c43aba344597fae73523eeac8fe8c16cf00002300010207706c61636520320801030474727565010001a2abf03e4e000ab108534c333c43aba344597fae73523eeac8fe8c16cf00003800010207706c61636520320101a2abf03e4e000ab108534c333c43aba344597fae73523eeac8fe8c16cf000038000900000a000b00000c000d0000
1	\\x02026b36	\\x01010101a2abf03e4c0003b108534c333c43aba344597fae73523eeac8fe8c16cf00000d0001a2abf03e4e0009b108534c333c43aba344597fae73523eeac8fe8c16cf0000370000040e010403323034020405040332303403010414323032362d30332d30315430383a30373a30305a0401050a323032362d30322d313506010001a2abf03e4e0009b108534c333c43aba344597fae73523eeac8fe8c16cf00003700010207706c616365203107010001a2abf03e4c0003b108534c333c43aba344597fae73523eeac8fe8c16cf00000d000107097b226e223a2031337d0601010214323032362d30332d30365430383a30313a30305a01a2abf03e4d0005b108534c333c43aba344597fae73523eeac8fe8c16cf00002900010207706c61636520320801030474727565010001a2abf03e4e0009b108534c333c43aba344597fae73523eeac8fe8c16cf00003700010207706c61636520310101a2abf03e4e0009b108534c333c43aba344597fae73523eeac8fe8c16cf000037000900000a000b00000c000d0000
2	\\x02026b36	\\x010101a2abf03e4e0009b108534c333c43aba344597fae73523eeac8fe8c16cf0000370004197b226e223a20342c20226c617374223a20224d6f766564227d
2	\\x02026b31	\\x010101a2abf0511a00036e618236e45a455e96a8bf847cb370852ca3071256bd00000101101a7b226e223a2031362c20226c617374223a20224d6f766564227d
1	\\x02026b35	\\x01010101a2abf03e4b0003b108534c333c43aba344597fae73523eeac8fe8c16cf0000050001a2abf03e4e0008b108534c333c43aba344597fae73523eeac8fe8c16cf0000360000080e010803333534020805080333353403010414323032362d30332d30315430383a30343a30305a0401050a323032362d30322d313806010001a2abf03e4e0008b108534c333c43aba344597fae73523eeac8fe8c16cf00003600010207706c616365203007010001a2abf03e4b0003b108534c333c43aba344597fae73523eeac8fe8c16cf000005000107087b226e223a20357d0601010214323032362d30332d30395430383a30363a30305a01a2abf03e4c0010b108534c333c43aba344597fae73523eeac8fe8c16cf00001a00010207706c61636520320801030474727565010001a2abf03e4e0008b108534c333c43aba344597fae73523eeac8fe8c16cf00003600010207706c61636520300101a2abf03e4e0008b108534c333c43aba344597fae73523eeac8fe8c16cf000036000900000a000b00000c000d0000
2	\\x02036e6577	\\x010101a2abf0511a00046e618236e45a455e96a8bf847cb370852ca3071256bd0000020101197b226e223a20312c20226c617374223a20224d6f766564227d
2	\\x02026b30	\\x010101a2abf03e4e000ab108534c333c43aba344597fae73523eeac8fe8c16cf0000380008197b226e223a20382c20226c617374223a20224d6f766564227d
1	\\x02026b31	\\x01010301a2abf0511a00036e618236e45a455e96a8bf847cb370852ca3071256bd0000010101a2abf0511a00036e618236e45a455e96a8bf847cb370852ca3071256bd0000010101a2abf0511a0002b108534c333c43aba344597fae73523e1dbe97faeddb0000010001a2abf0511a0002b108534c333c43aba344597fae73523e1dbe97faeddb0000010001a2abf03e4a0000b108534c333c43aba344597fae73523eeac8fe8c16cf0000010001a2abf03e8b0001b108534c333c43aba344597fae73523eeac8fe8c16cf00004a0000100e010d053439372e350210050d053530312e3503010414323032362d30332d30315430383a30363a30305a0401050a323032362d30322d313806010001a2abf0511a00036e618236e45a455e96a8bf847cb370852ca3071256bd00000101010204626f617407010001a2abf03e4a0000b108534c333c43aba344597fae73523eeac8fe8c16cf000001000107087b226e223a20317d0601010214323032362d30332d30395431303a30303a30305a01a2abf0511a00036e618236e45a455e96a8bf847cb370852ca3071256bd00000101010204626f61740801030474727565010001a2abf0511a00036e618236e45a455e96a8bf847cb370852ca3071256bd00000101010204626f61740201a2abf0511a00036e618236e45a455e96a8bf847cb370852ca3071256bd0000010101a2abf03e4e000bb108534c333c43aba344597fae73523eeac8fe8c16cf000039000901020162010001a2abf03e6e0002b108534c333c43aba344597fae73523eeac8fe8c16cf00003f00000101a2abf03e6e0003b108534c333c43aba344597fae73523eeac8fe8c16cf000040000a0202016100010001a2abf03e6e0003b108534c333c43aba344597fae73523eeac8fe8c16cf000040000201620101a2abf03e6e0002b108534c333c43aba344597fae73523eeac8fe8c16cf00003f00000b00000c000d0000
1	\\x02036e6577	\\x01010101a2abf0511a00046e618236e45a455e96a8bf847cb370852ca3071256bd0000020101a2abf0511a00046e618236e45a455e96a8bf847cb370852ca3071256bd0000020100010e010101380201050101380300040006010001a2abf0511a00046e618236e45a455e96a8bf847cb370852ca3071256bd00000201010204626f6174070006000801030474727565010001a2abf0511a00046e618236e45a455e96a8bf847cb370852ca3071256bd00000201010204626f61740101a2abf0511a00046e618236e45a455e96a8bf847cb370852ca3071256bd000002010900000a000b00000c000d0000
1	\\x02026b32	\\x01010101a2abf03e4b0000b108534c333c43aba344597fae73523eeac8fe8c16cf0000020001a2abf03e6e0005b108534c333c43aba344597fae73523eeac8fe8c16cf00004200000b0e010903343035020b05090334303503010414323032362d30332d30315430383a30393a30305a0401050a323032362d30322d313806010001a2abf03e4e000cb108534c333c43aba344597fae73523eeac8fe8c16cf00003a00010207706c616365203107010001a2abf03e4b0000b108534c333c43aba344597fae73523eeac8fe8c16cf000002000107087b226e223a20327d0601010214323032362d30332d30395430383a30343a30305a01a2abf03e4d0008b108534c333c43aba344597fae73523eeac8fe8c16cf00002c00010207706c61636520320801030474727565010001a2abf03e4e000cb108534c333c43aba344597fae73523eeac8fe8c16cf00003a00010207706c61636520310101a2abf03e4e000cb108534c333c43aba344597fae73523eeac8fe8c16cf00003a000900000a000b01030474727565010001a2abf03e6e0004b108534c333c43aba344597fae73523eeac8fe8c16cf0000410000000c010304747275650101a2abf03e6e0004b108534c333c43aba344597fae73523eeac8fe8c16cf00004100000d0102016e010001a2abf03e6e0005b108534c333c43aba344597fae73523eeac8fe8c16cf0000420001070422c3a9220101a2abf03e6e0005b108534c333c43aba344597fae73523eeac8fe8c16cf00004200
1	\\x02026b33	\\x0101000101a2abf03e6e0006b108534c333c43aba344597fae73523eeac8fe8c16cf00004300000e01000130020005000130030004000600070006000800000900000a000b00000c000d0000
1	\\x02026b34	\\x01010101a2abf03e4b0002b108534c333c43aba344597fae73523eeac8fe8c16cf0000040001a2abf03e6e0007b108534c333c43aba344597fae73523eeac8fe8c16cf00004400000a0e010903343332020a050a0334333303010414323032362d30332d30315430383a30383a30305a0401050a323032362d30322d313806010001a2abf03e4e000eb108534c333c43aba344597fae73523eeac8fe8c16cf00003c00010207706c616365203007010001a2abf03e4b0002b108534c333c43aba344597fae73523eeac8fe8c16cf000004000107087b226e223a20347d0601010214323032362d30332d30395430383a30333a30305a01a2abf03e4e0007b108534c333c43aba344597fae73523eeac8fe8c16cf00003500010207706c61636520320801030474727565010001a2abf03e4e000eb108534c333c43aba344597fae73523eeac8fe8c16cf00003c00010207706c61636520300101a2abf03e4e000eb108534c333c43aba344597fae73523eeac8fe8c16cf00003c000900000a000b00000c000d0000
2	\\x02026b32	\\x010101a2abf03e6e0005b108534c333c43aba344597fae73523eeac8fe8c16cf000042000b1a7b226e223a2031312c20226c617374223a20224e6f746564227d
2	\\x02026b33	\\x010101a2abf03e6e0006b108534c333c43aba344597fae73523eeac8fe8c16cf000043000a197b226e223a2031302c20226c617374223a2022476f6e65227d
2	\\x02026b34	\\x010101a2abf03e6e0007b108534c333c43aba344597fae73523eeac8fe8c16cf000044000a1c7b226e223a2031302c20226c617374223a2022436865636b6564227d
2	\\x02026b35	\\x010101a2abf03e6f0000b108534c333c43aba344597fae73523eeac8fe8c16cf0000450009197b226e223a20392c20226c617374223a20224d6f766564227d
\.


--
-- Data for Name: view_suspect; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_suspect (view) FROM stdin;
\.


--
-- Data for Name: audit; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.audit (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	1	2026-12-25T06:42:58.315Z-0000	2026-12-25T06:42:58.315Z-0000	0	01a2abf0-3e8b-7000-9086-558f99d778bc	12c5b39c45bc0db026b6ce48e304fb91	9bab2fee-bca6-bc1f-86a4-920ea7c78196	Seen	k1	{}	{}
\.


--
-- Data for Name: counted; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.counted (key, state) FROM stdin;
k0	{"n": 8, "last": "Moved"}
k2	{"n": 11, "last": "Noted"}
k3	{"n": 10, "last": "Gone"}
k4	{"n": 10, "last": "Checked"}
k5	{"n": 9, "last": "Moved"}
k6	{"n": 4, "last": "Moved"}
k1	{"n": 16, "last": "Moved"}
new	{"n": 1, "last": "Moved"}
\.


--
-- Data for Name: merged; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.merged (id, n, words, note) FROM stdin;
1	{"pncounter": {"b108534c-333c-43ab-a344-597fae73523e/88bd200000000000": [5, 0]}}	{"set": {"live": [["a", "b108534c-333c-43ab-a344-597fae73523e/88bd200000000000", 1]], "seen": {"b108534c-333c-43ab-a344-597fae73523e/88bd200000000000": [[1, 1]]}}}	{"lww": {"at": "2026-12-25T06:42:58.367Z-0000", "by": "b108534c-333c-43ab-a344-597fae73523e/88bd200000000000", "value": "b"}}
\.


--
-- Data for Name: moves; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.moves (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	1	2026-12-25T06:42:58.250Z-0000	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4a-7000-936e-412e78cd5f0b	2c36f173c4d5a494e56ab3e43f65a231	0466cbfb-1101-49a4-f3f1-32bdeb0d94fe	Moved	k1	{"at": "2026-03-02T08:01:00Z", "day": "2026-02-11", "qty": 1.5, "place": "place 1", "document": {"n": 1}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	2	2026-12-25T06:42:58.251Z-0000	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4b-7000-bd94-d9bd5d7fa642	1bb11d50f532ecce6c56fd2e29120368	8ec2cc06-ffed-daf3-6c5c-f69878b33a5d	Moved	k2	{"at": "2026-03-03T08:02:00Z", "day": "2026-02-12", "qty": 3.0, "place": "place 2", "document": {"n": 2}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	3	2026-12-25T06:42:58.251Z-0001	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4b-7001-a131-914d6fac531a	d5af219399d48eb272c3ca912590c631	2a1a0596-5126-ccb3-076d-2d67de78c7b1	Moved	k3	{"at": "2026-03-04T08:03:00Z", "day": "2026-02-13", "qty": 4.5, "place": "place 0", "document": {"n": 3}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	4	2026-12-25T06:42:58.251Z-0002	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4b-7002-9d7c-b8ed1dfbfa08	5e6a313f2b12488fb211cd76e2d48f88	4a07d37e-0c5b-ed4d-9950-4c6087db8c7f	Moved	k4	{"at": "2026-03-05T08:04:00Z", "day": "2026-02-14", "qty": 6.0, "place": "place 1", "document": {"n": 4}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	5	2026-12-25T06:42:58.251Z-0003	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4b-7003-96b2-711ee4de18b7	b2d6082d82967b3738b0fcea82cd2da1	83927151-beb5-b167-1163-b85ba823b2aa	Moved	k5	{"at": "2026-03-06T08:05:00Z", "day": "2026-02-15", "qty": 7.5, "place": "place 2", "document": {"n": 5}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	6	2026-12-25T06:42:58.251Z-0004	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4b-7004-b24e-89c9c5d189a3	8f7d8dec7c17f2fa76e470217ec4754e	c56d3036-928e-ee76-3122-938a8d90e76b	Moved	k6	{"at": "2026-03-07T08:06:00Z", "day": "2026-02-16", "qty": 9.0, "place": "place 0", "document": {"n": 6}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	7	2026-12-25T06:42:58.251Z-0005	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4b-7005-8bc6-6dfd178825c7	3f8f4c5ab7692ab3efaa6964f32b81ec	75744325-1a21-8901-1021-0eb9f9f3abfc	Moved	k0	{"at": "2026-03-08T08:07:00Z", "day": "2026-02-17", "qty": 10.5, "place": "place 1", "document": {"n": 7}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	8	2026-12-25T06:42:58.251Z-0006	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4b-7006-8adf-900233bd9567	97a89c9af8a7c96dd531568e88d56987	2fb75855-8b09-9ada-974f-c00451f311a6	Moved	k1	{"at": "2026-03-09T08:08:00Z", "day": "2026-02-18", "qty": 12.0, "place": "place 2", "document": {"n": 8}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	9	2026-12-25T06:42:58.251Z-0007	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4b-7007-bc61-c24543fdde4a	0db17ecb735d482f72a41e540b1c20b2	51d352e4-a84a-247b-310e-954550fb14f0	Moved	k2	{"at": "2026-03-01T08:09:00Z", "day": "2026-02-10", "qty": 13.5, "place": "place 0", "document": {"n": 9}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	10	2026-12-25T06:42:58.252Z-0000	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7000-9e61-0ada14c92b70	8d6c567d62c3af11bd71e7c347428070	46b912af-65c5-0c46-6aa1-ba96590dd645	Moved	k3	{"at": "2026-03-02T08:00:00Z", "day": "2026-02-11", "qty": 15.0, "place": "place 1", "document": {"n": 10}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	11	2026-12-25T06:42:58.252Z-0001	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7001-a809-cac86be3103e	145d576193f07b3063f5273ee41704f3	1f590ba5-ff50-898c-b7ae-9c9cb93d14d0	Moved	k4	{"at": "2026-03-03T08:01:00Z", "day": "2026-02-12", "qty": 16.5, "place": "place 2", "document": {"n": 11}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	12	2026-12-25T06:42:58.252Z-0002	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7002-9793-2863e9c39386	cd9298e05e7a226664ca54c860db201b	6f437d47-447f-2939-f67c-d8d8ca279e21	Moved	k5	{"at": "2026-03-04T08:02:00Z", "day": "2026-02-13", "qty": 18.0, "place": "place 0", "document": {"n": 12}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	13	2026-12-25T06:42:58.252Z-0003	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7003-b653-707b23bd4236	25bd55a515cb160f251436b96fd875cb	256136e9-db2d-2a75-938a-c6bfec0f9af8	Moved	k6	{"at": "2026-03-05T08:03:00Z", "day": "2026-02-14", "qty": 19.5, "place": "place 1", "document": {"n": 13}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	14	2026-12-25T06:42:58.252Z-0004	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7004-afd8-b5eb15d3676a	fc483b8231da295c2db4a1d933793b76	c0bf1321-e23d-d66d-408c-10b41c27ef4c	Moved	k0	{"at": "2026-03-06T08:04:00Z", "day": "2026-02-15", "qty": 21.0, "place": "place 2", "document": {"n": 14}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	15	2026-12-25T06:42:58.252Z-0005	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7005-8d47-a7c7c4dd9f03	f9b355f1dd486db11c31576d098fc19c	789dd966-c7ed-a0c3-2fec-df12493e1d1a	Moved	k1	{"at": "2026-03-07T08:05:00Z", "day": "2026-02-16", "qty": 22.5, "place": "place 0", "document": {"n": 15}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	16	2026-12-25T06:42:58.252Z-0006	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7006-bc8e-130caa97c3f5	00b513e3c8bd9056def78a6cd4098d48	c07de2c9-669d-220c-3a1e-b3b310418609	Moved	k2	{"at": "2026-03-08T08:06:00Z", "day": "2026-02-17", "qty": 24.0, "place": "place 1", "document": {"n": 16}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	17	2026-12-25T06:42:58.252Z-0007	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7007-ae8b-a3ffe20aba8e	cb8b03e80fd4fefae818bed0c355c146	8a73a791-b502-8bf4-9403-c24aa8abda21	Moved	k3	{"at": "2026-03-09T08:07:00Z", "day": "2026-02-18", "qty": 25.5, "place": "place 2", "document": {"n": 17}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	18	2026-12-25T06:42:58.252Z-0008	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7008-add2-5cd3cfdb23d8	689278c26bbd241ba86bacb017422169	32cb8f27-af7b-c3d3-1c36-989f8bf12b6b	Moved	k4	{"at": "2026-03-01T08:08:00Z", "day": "2026-02-10", "qty": 27.0, "place": "place 0", "document": {"n": 18}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	19	2026-12-25T06:42:58.252Z-0009	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7009-87b5-9b0d0c56b900	43f3e7eb5bdf7f4496fa2a9d8143c30a	4488b89f-4f6b-b9d3-409d-28076e537907	Moved	k5	{"at": "2026-03-02T08:09:00Z", "day": "2026-02-11", "qty": 28.5, "place": "place 1", "document": {"n": 19}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	20	2026-12-25T06:42:58.252Z-000a	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-700a-9973-dfb10ffc7c7f	b3640d7ea383a78a2ce87c3726cdb5e2	1360866a-4d50-c77b-a8eb-59413ed6aa9c	Moved	k6	{"at": "2026-03-03T08:00:00Z", "day": "2026-02-12", "qty": 30.0, "place": "place 2", "document": {"n": 20}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	21	2026-12-25T06:42:58.252Z-000b	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-700b-84c3-22a1528b0056	f70419c3e0f155fb67fb9c43de50b833	a91805c1-1539-b104-0bf8-150d4c15d1b9	Moved	k0	{"at": "2026-03-04T08:01:00Z", "day": "2026-02-13", "qty": 31.5, "place": "place 0", "document": {"n": 21}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	22	2026-12-25T06:42:58.252Z-000c	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-700c-a217-95a9c22d0274	5069cfea2e02e727f47ef474a456c537	6de8bf51-0b06-2c1f-9c72-a2cba5ec1bc5	Moved	k1	{"at": "2026-03-05T08:02:00Z", "day": "2026-02-14", "qty": 33.0, "place": "place 1", "document": {"n": 22}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	23	2026-12-25T06:42:58.252Z-000d	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-700d-9f1e-0cdcde64cce6	b0896ef019f3ee263406c14a8b3de47f	e567dc33-0a83-5afa-96b0-86e7a339104f	Moved	k2	{"at": "2026-03-06T08:03:00Z", "day": "2026-02-15", "qty": 34.5, "place": "place 2", "document": {"n": 23}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	24	2026-12-25T06:42:58.252Z-000e	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-700e-bdc8-0ceb2a1073eb	b2594f815ceb91f67720178d63c6d51a	3b20c084-d9c8-a114-d9b0-6223b71c634e	Moved	k3	{"at": "2026-03-07T08:04:00Z", "day": "2026-02-16", "qty": 36.0, "place": "place 0", "document": {"n": 24}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	25	2026-12-25T06:42:58.252Z-000f	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-700f-a31a-d5e06df9cec9	cb244d5ffda7f56e5cc7cbddd19a77d2	cb1bd510-d96e-f43e-8dfe-03743ccb0181	Moved	k4	{"at": "2026-03-08T08:05:00Z", "day": "2026-02-17", "qty": 37.5, "place": "place 1", "document": {"n": 25}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	26	2026-12-25T06:42:58.252Z-0010	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7010-871c-183dc0662ff5	5e055d5295c545a807603c9f7fec4d87	278beb3d-eece-7bb4-c408-61ba5a2f2770	Moved	k5	{"at": "2026-03-09T08:06:00Z", "day": "2026-02-18", "qty": 39.0, "place": "place 2", "document": {"n": 26}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	27	2026-12-25T06:42:58.252Z-0011	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7011-b889-899c536a154f	51ae464613264eb49e7c6089f4d7ba27	e6963a8b-ac78-c100-5c38-3130a1814cdf	Moved	k6	{"at": "2026-03-01T08:07:00Z", "day": "2026-02-10", "qty": 40.5, "place": "place 0", "document": {"n": 27}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	28	2026-12-25T06:42:58.252Z-0012	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7012-a518-4290d617c131	42c5b8680fcc938bbd343e5dfcb00574	08d1cfbc-cfb0-5077-778e-39f1bac79726	Moved	k0	{"at": "2026-03-02T08:08:00Z", "day": "2026-02-11", "qty": 42.0, "place": "place 1", "document": {"n": 28}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	29	2026-12-25T06:42:58.252Z-0013	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7013-ae0d-13fc6bfbfe28	f6f22460a98f2c1e74cb9f730589161a	308bb194-436f-ab52-4543-1be7a997223a	Moved	k1	{"at": "2026-03-03T08:09:00Z", "day": "2026-02-12", "qty": 43.5, "place": "place 2", "document": {"n": 29}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	30	2026-12-25T06:42:58.252Z-0014	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7014-a11a-c6c09dabdd67	6c1ceb599cb5344db9aa9617c836df56	92386fa6-7453-d9e5-3d30-dee980cc51fc	Moved	k2	{"at": "2026-03-04T08:00:00Z", "day": "2026-02-13", "qty": 45.0, "place": "place 0", "document": {"n": 30}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	31	2026-12-25T06:42:58.252Z-0015	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7015-ad9c-7c893b4bbb9f	1fcf7905dce7cd815f569328c45d6fa1	8e120825-fc63-a7d0-66f6-790fb47239c0	Moved	k3	{"at": "2026-03-05T08:01:00Z", "day": "2026-02-14", "qty": 46.5, "place": "place 1", "document": {"n": 31}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	32	2026-12-25T06:42:58.252Z-0016	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7016-b2ae-3383ebdbbcdd	a36f148fa49484054035f9a344716a30	40bd5db7-d46b-bce7-a728-001b27e7f1d1	Moved	k4	{"at": "2026-03-06T08:02:00Z", "day": "2026-02-15", "qty": 48.0, "place": "place 2", "document": {"n": 32}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	33	2026-12-25T06:42:58.252Z-0017	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7017-938e-073e0ee8de48	9ee48114c22022534dc682c1546f7e07	f416f6c5-215e-6c8c-5bf6-5eca9b86e2b6	Moved	k5	{"at": "2026-03-07T08:03:00Z", "day": "2026-02-16", "qty": 49.5, "place": "place 0", "document": {"n": 33}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	34	2026-12-25T06:42:58.252Z-0018	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7018-ba2a-1ab3a2ee1ce4	80c2cd989ded1e846332400c66f2f7e6	5df3eda9-7292-5621-0116-7baf5198c9d7	Moved	k6	{"at": "2026-03-08T08:04:00Z", "day": "2026-02-17", "qty": 51.0, "place": "place 1", "document": {"n": 34}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	35	2026-12-25T06:42:58.252Z-0019	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4c-7019-b405-cbc001121d6a	0ac9e1d1da192c9b9a99c972391c0d1e	7bb42674-e3dd-45b7-7a3c-22a8a33fbe9d	Moved	k0	{"at": "2026-03-09T08:05:00Z", "day": "2026-02-18", "qty": 52.5, "place": "place 2", "document": {"n": 35}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	36	2026-12-25T06:42:58.253Z-0000	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7000-8476-ba41a416fcf0	17f568f67edf541223f0e9f2685fea48	f46d3dc3-ebdb-a314-f6a6-d5e75a1cfe26	Moved	k1	{"at": "2026-03-01T08:06:00Z", "day": "2026-02-10", "qty": 54.0, "place": "place 0", "document": {"n": 36}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	37	2026-12-25T06:42:58.253Z-0001	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7001-ab71-a9cdfcb23103	ed301ade3f25ae3190997774018a3dfa	8ede4240-2163-63f1-31dc-65edcc854d5b	Moved	k2	{"at": "2026-03-02T08:07:00Z", "day": "2026-02-11", "qty": 55.5, "place": "place 1", "document": {"n": 37}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	38	2026-12-25T06:42:58.253Z-0002	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7002-9548-8156f12d2539	62f623bfbd5f8494d3d0de5be14ee584	daf47829-b89f-3f35-58aa-0814b03800b8	Moved	k3	{"at": "2026-03-03T08:08:00Z", "day": "2026-02-12", "qty": 57.0, "place": "place 2", "document": {"n": 38}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	39	2026-12-25T06:42:58.253Z-0003	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7003-983e-eb51b75543c1	87dc270389c94b8a4ed1991705c3e9c0	e529b894-0500-6e88-93d0-fef8adc448b9	Moved	k4	{"at": "2026-03-04T08:09:00Z", "day": "2026-02-13", "qty": 58.5, "place": "place 0", "document": {"n": 39}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	40	2026-12-25T06:42:58.253Z-0004	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7004-88c6-cb3ad2e38658	f5b3dac8f9d5b2b408e470415173a25f	3680d572-6a3e-a2c5-95f5-741eca0ad61c	Moved	k5	{"at": "2026-03-05T08:00:00Z", "day": "2026-02-14", "qty": 60.0, "place": "place 1", "document": {"n": 40}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	41	2026-12-25T06:42:58.253Z-0005	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7005-8e87-f56383b74be1	b3c08580be1d224747a7c8bd946000ea	8298d9d0-32ea-1096-2ec4-3bf2f52365ee	Moved	k6	{"at": "2026-03-06T08:01:00Z", "day": "2026-02-15", "qty": 61.5, "place": "place 2", "document": {"n": 41}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	42	2026-12-25T06:42:58.253Z-0006	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7006-9a26-24e64f519568	28add508a64541e0aba55b5a64be4dd6	0751c234-b06c-9d7d-6ae6-105add9bf3d9	Moved	k0	{"at": "2026-03-07T08:02:00Z", "day": "2026-02-16", "qty": 63.0, "place": "place 0", "document": {"n": 42}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	43	2026-12-25T06:42:58.253Z-0007	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7007-a775-87528391eb64	d68531c08d38f2e1f8b868a7b0931bd0	8951b1b3-3158-9fbd-8614-041fa775b2dd	Moved	k1	{"at": "2026-03-08T08:03:00Z", "day": "2026-02-17", "qty": 64.5, "place": "place 1", "document": {"n": 43}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	44	2026-12-25T06:42:58.253Z-0008	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7008-a75a-daa5734627b8	92ce3f9df2515848fb7a8a7310b121c2	b028856f-0c16-113c-c3ca-fdad10714135	Moved	k2	{"at": "2026-03-09T08:04:00Z", "day": "2026-02-18", "qty": 66.0, "place": "place 2", "document": {"n": 44}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	45	2026-12-25T06:42:58.253Z-0009	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4d-7009-959b-de1e5f963c7c	22fe04d9341964c14699f1d06a6ccefb	8e4a61ea-cae9-1584-985d-b591c82009b2	Moved	k3	{"at": "2026-03-01T08:05:00Z", "day": "2026-02-10", "qty": 67.5, "place": "place 0", "document": {"n": 45}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	46	2026-12-25T06:42:58.254Z-0000	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7000-ac0d-ab8fb661b8e6	3718573e95b4caa9ba67dcef8660c037	5d9c8faf-d1d6-b1fd-abc9-b0b795b0de28	Moved	k4	{"at": "2026-03-02T08:06:00Z", "day": "2026-02-11", "qty": 69.0, "place": "place 1", "document": {"n": 46}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	47	2026-12-25T06:42:58.254Z-0001	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7001-aadb-66c6d6512256	40d3190e6745009497194057274bc5b2	39a6fc68-e9c9-03b3-715a-7ee588d7f64c	Moved	k5	{"at": "2026-03-03T08:07:00Z", "day": "2026-02-12", "qty": 70.5, "place": "place 2", "document": {"n": 47}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	48	2026-12-25T06:42:58.254Z-0002	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7002-8124-9f35f704c503	97f08db0173d96b5a6dc4e028cf4c7ac	a4ff71c5-6cf6-daaa-6e8d-ee4b9cf605b4	Moved	k6	{"at": "2026-03-04T08:08:00Z", "day": "2026-02-13", "qty": 72.0, "place": "place 0", "document": {"n": 48}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	49	2026-12-25T06:42:58.254Z-0003	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7003-896f-4a5b67d6450d	14824e55b0b8e30f4a3cb52b9937b3e8	049f948f-e8a0-1662-915c-a625fceb7a20	Moved	k0	{"at": "2026-03-05T08:09:00Z", "day": "2026-02-14", "qty": 73.5, "place": "place 1", "document": {"n": 49}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	50	2026-12-25T06:42:58.254Z-0004	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7004-9685-c107e082f790	f4876bbc783126ac8a8bc5b272577ffc	257439da-c9cf-6f01-3304-09d9383972c9	Moved	k1	{"at": "2026-03-06T08:00:00Z", "day": "2026-02-15", "qty": 75.0, "place": "place 2", "document": {"n": 50}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	51	2026-12-25T06:42:58.254Z-0005	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7005-bd0b-e8a92393529b	005d7061f4b26d6c6b65f111bdf2e7fb	d5dc6d4b-cedf-0446-0b6a-bb704e45b688	Moved	k2	{"at": "2026-03-07T08:01:00Z", "day": "2026-02-16", "qty": 76.5, "place": "place 0", "document": {"n": 51}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	52	2026-12-25T06:42:58.254Z-0006	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7006-be6d-0bbb3e9da218	d0d152e399b98224efff23c9f967a5de	a481d396-a67b-0d1d-a65e-73889f380483	Moved	k3	{"at": "2026-03-08T08:02:00Z", "day": "2026-02-17", "qty": 78.0, "place": "place 1", "document": {"n": 52}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	53	2026-12-25T06:42:58.254Z-0007	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7007-a4d4-bd74ff351230	5b53d3b8376250317e772feaca260374	6cbe3820-d551-7538-9e3a-b803f4b8d2a3	Moved	k4	{"at": "2026-03-09T08:03:00Z", "day": "2026-02-18", "qty": 79.5, "place": "place 2", "document": {"n": 53}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	54	2026-12-25T06:42:58.254Z-0008	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7008-973e-9ce724d461fa	1d81054daabf304a549bf5ba5ff06050	06b4755e-370b-0288-ebed-94a59fa63313	Moved	k5	{"at": "2026-03-01T08:04:00Z", "day": "2026-02-10", "qty": 81.0, "place": "place 0", "document": {"n": 54}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	55	2026-12-25T06:42:58.254Z-0009	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-7009-a05c-62769e9f5191	b23c017d882ee664c993467d7a48b907	502b1b0e-95aa-f582-58af-97e8b0dac43a	Moved	k6	{"at": "2026-03-02T08:05:00Z", "day": "2026-02-11", "qty": 82.5, "place": "place 1", "document": {"n": 55}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	56	2026-12-25T06:42:58.254Z-000a	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-700a-a24a-2bd124666f4f	9cc130fef6de437522a1a1527641eec8	ca0c4e38-55f0-d328-85fd-4b9e54cc83f1	Moved	k0	{"at": "2026-03-03T08:06:00Z", "day": "2026-02-12", "qty": 84.0, "place": "place 2", "document": {"n": 56}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	57	2026-12-25T06:42:58.254Z-000b	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-700b-b427-6f4348525424	f6b6df3a224f6d8970306b02be88adb2	01ba8c77-61cb-fc0f-931d-9d25597a96dd	Moved	k1	{"at": "2026-03-04T08:07:00Z", "day": "2026-02-13", "qty": 85.5, "place": "place 0", "document": {"n": 57}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	58	2026-12-25T06:42:58.254Z-000c	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-700c-a611-8955e3e1e71b	1dcee580ba8101c334d3600a046ee8a5	ab1813d1-dfd4-d52b-c52f-99a48863a64f	Moved	k2	{"at": "2026-03-05T08:08:00Z", "day": "2026-02-14", "qty": 87.0, "place": "place 1", "document": {"n": 58}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	59	2026-12-25T06:42:58.254Z-000d	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-700d-9073-d90ca42f315d	5b22b4ab33abefcc5c8e3f4513e8cf49	50fb1a03-fa55-e615-9f75-b1d23e424efd	Moved	k3	{"at": "2026-03-06T08:09:00Z", "day": "2026-02-15", "qty": 88.5, "place": "place 2", "document": {"n": 59}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	60	2026-12-25T06:42:58.254Z-000e	2026-12-25T06:42:58.250Z-0000	0	01a2abf0-3e4e-700e-bf1c-81096d512c96	61281da2c6283b5049cc5d49914b67c6	f2c7a0b0-d59a-414d-66d1-41651eff518f	Moved	k4	{"at": "2026-03-07T08:00:00Z", "day": "2026-02-16", "qty": 90.0, "place": "place 0", "document": {"n": 60}}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	61	2026-12-25T06:42:58.286Z-0000	2026-12-25T06:42:58.286Z-0000	0	01a2abf0-3e6e-7000-ac91-49c3848c3bc6	e458e5e3751cf74eb0403021c0fba497	da2d6d2f-b2ba-2039-baff-a9e8ac0bf260	Taken	k1	{"qty": 2}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	62	2026-12-25T06:42:58.286Z-0001	2026-12-25T06:42:58.286Z-0000	0	01a2abf0-3e6e-7001-9034-1785bc23d9a3	8c4281ad5c9ed05af7b705004370b8ff	9061cba0-195e-ad52-bfe0-4d96dd0ed174	Labelled	k1	{"label": "a"}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	63	2026-12-25T06:42:58.286Z-0002	2026-12-25T06:42:58.286Z-0000	0	01a2abf0-3e6e-7002-a471-044bd0b1ed89	d339ce93c72ccb1d6f29f0a89c905ca5	a9aae513-b8f2-8e0e-a09b-bf41d3e83669	Labelled	k1	{"label": "b"}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	64	2026-12-25T06:42:58.286Z-0003	2026-12-25T06:42:58.286Z-0000	0	01a2abf0-3e6e-7003-ab1a-9c9dc66dcaf0	0d30b679365d5848740df29f1a96f83b	647bfe9a-e18b-c030-0b9e-b6d4c6d0024b	Unlabelled	k1	{"label": "a"}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	65	2026-12-25T06:42:58.286Z-0004	2026-12-25T06:42:58.286Z-0000	0	01a2abf0-3e6e-7004-a564-ee8b2c55e79f	3df9cd1db8cb344e5bbc0f988d985a74	c66e6ff7-7e14-b64d-75df-45ead24e0dce	Switched	k2	{"on": true}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	66	2026-12-25T06:42:58.286Z-0005	2026-12-25T06:42:58.286Z-0000	0	01a2abf0-3e6e-7005-9188-b9505d736f4d	5a0718ba506ee30f254ceb691aed88df	97c1ca3f-7e4f-933c-8d61-2a0fc8f73d50	Noted	k2	{"name": "n", "note": "é"}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	67	2026-12-25T06:42:58.286Z-0006	2026-12-25T06:42:58.286Z-0000	0	01a2abf0-3e6e-7006-83e1-22fd876b5b7a	7e1802c231f368969a54fed59fbe47bf	58b1cdc7-a12e-9db1-8101-45af99307ae6	Gone	k3	{}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	68	2026-12-25T06:42:58.286Z-0007	2026-12-25T06:42:58.286Z-0000	0	01a2abf0-3e6e-7007-a2b2-94d841df6244	39b61576e8e99a85bec79d4940322f03	e016f1a3-fc36-7014-23d3-0b235ef3ae4b	Checked	k4	{"qty": 1}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	69	2026-12-25T06:42:58.287Z-0000	2026-12-25T06:42:58.286Z-0000	0	01a2abf0-3e6f-7000-980d-1c32785e17ad	373b1e02d66e7a803abc7eab1bd92a1f	7992d001-030b-9cd8-030f-b385e4a57388	Moved	k5	{"qty": "no number"}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	70	2026-12-25T06:42:58.295Z-0000	2026-12-25T06:42:58.295Z-0000	0	3177c453-b3b5-5bb9-a24d-4bfe3671f52c	8284cc5ee76803ef443ddf40cf19fb14	b1b904f5-5cde-32e0-f4fa-f3c3439b2611	gundb.Reverted	k6	{}	{"reverts": ["01a2abf0-3e4b-7004-b24e-89c9c5d189a3"]}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	71	2026-12-25T06:42:58.295Z-0001	2026-12-25T06:42:58.295Z-0000	0	3613e89e-a802-56db-b2af-05d41b014360	a9446e0f630df497cb76c576800e0843	9665e2f6-2eb7-9210-cb10-6e0ca5733d4e	gundb.Reverted	k6	{}	{"reverts": ["01a2abf0-3e4e-7002-8124-9f35f704c503"]}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	72	2026-12-25T06:42:58.295Z-0002	2026-12-25T06:42:58.295Z-0000	0	672de698-c1ca-5b95-b176-5ec078b172de	1dafe332b0eb13520ad9afbc12059103	735848b1-f67f-5bef-87c8-23033f9103e7	gundb.Reverted	k6	{}	{"reverts": ["01a2abf0-3e4c-7018-ba2a-1ab3a2ee1ce4"]}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	73	2026-12-25T06:42:58.295Z-0003	2026-12-25T06:42:58.295Z-0000	0	c5237c5a-2473-5268-9466-4847574ae7fd	6a31d4dd86606969af6629cd58614e62	63a9da55-4332-f09b-1f17-9e8bad92f59c	gundb.Reverted	k6	{}	{"reverts": ["01a2abf0-3e4c-700a-9973-dfb10ffc7c7f"]}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	74	2026-12-25T06:42:58.315Z-0001	2026-12-25T06:42:58.315Z-0000	0	01a2abf0-3e8b-7001-82f5-9cba470aaf7d	6076c541cc3bc81d9e105b5aa54f2dcf	5ecc9324-e26a-ce2b-a9c1-ebbe9b255423	Moved	k1	{"qty": 1}	{}
b108534c-333c-43ab-a344-597fae73523e	1dbe97faeddb-0	1	2026-12-25T06:43:03.066Z-0002	2026-12-25T06:43:03.066Z-0002	0	01a2abf0-511a-7002-80bf-18523a98537a	735605c1a43caa2c8cc3ff22d745a512	fd7df64e-ad10-106b-6d67-4e6733893910	Moved	k1	{"qty": 100}	{}
6e618236-e45a-455e-96a8-bf847cb37085	2ca3071256bd-0	1	2026-12-25T06:43:03.066Z-0003	2026-12-25T06:43:03.066Z-0003	1	01a2abf0-4666-75bd-81b1-72438f2caf66	bd4f0ade855ef6b6637c2c40217739eb	a3de5598-9ddc-db99-97c1-bdab408d83aa	Moved	k1	{"at": "2026-03-09T10:00:00Z", "qty": 7, "place": "boat"}	{}
6e618236-e45a-455e-96a8-bf847cb37085	2ca3071256bd-0	2	2026-12-25T06:43:03.066Z-0004	2026-12-25T06:43:03.066Z-0004	1	01a2abf0-46a5-7f3a-9858-287221dfa50a	afb9827cf02e483fadd0f8d52823e130	a1a411e3-a83f-a23e-d995-8f1c1188e51a	Moved	new	{"qty": 8, "place": "boat"}	{}
\.


--
-- Data for Name: product; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.product (id, title, price) FROM stdin;
1	Lamp	35.00
\.


--
-- Data for Name: stock; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.stock (key, total, events, mean, "least", most, last, first, latest, places, labels, sure, is_on, is_off, notes) FROM stdin;
k0	378	8	47.25	2026-03-02 08:08:00+00	2026-02-18	place 2	{"n": 7}	place 2	{"place 2"}	{}	{}	f	f	{}
k5	354	8	44.25	2026-03-01 08:04:00+00	2026-02-18	place 0	{"n": 5}	place 2	{"place 0"}	{}	{}	f	f	{}
k2	405	11	45	2026-03-01 08:09:00+00	2026-02-18	place 1	{"n": 2}	place 2	{"place 1"}	{}	{}	t	t	{"n": "é"}
k4	432	10	43.3	2026-03-01 08:08:00+00	2026-02-18	place 0	{"n": 4}	place 2	{"place 0"}	{}	{}	f	f	{}
k6	204	4	51	2026-03-01 08:07:00+00	2026-02-15	place 1	{"n": 13}	place 2	{"place 1"}	{}	{}	f	f	{}
k1	497.5	16	38.5769230769230769	2026-03-01 08:06:00+00	2026-02-18	boat	{"n": 1}	boat	{boat}	{b}	{b}	f	f	{}
new	8	1	8	\N	\N	boat	\N	\N	{boat}	{}	{}	f	f	{}
\.


--
-- Data for Name: product; Type: TABLE DATA; Schema: tracked; Owner: postgres
--

COPY tracked.product (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	1	2026-12-25T06:42:58.436Z-0000	2026-12-25T06:42:58.435Z-0000	0	7de713a1-007b-5cc6-b258-4e2104e66644	6d70c9398176dae2c5ecbe2f4b296ed2	e3b9258d-6b02-7c58-e1f0-03af8eb9a014	Inserted	1	{"id": 1, "name": "Lamp", "price": 40.00}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	2	2026-12-25T06:42:58.436Z-0001	2026-12-25T06:42:58.435Z-0000	0	6e87222e-261b-5e7b-8e38-b117e51e8861	086197e0b7ea5b6b20c143b258401de6	c1a6da0b-77a7-4637-d89b-7001732c03dd	Inserted	2	{"id": 2, "name": "Chair", "price": 90.00}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	3	2026-12-25T06:42:58.448Z-0000	2026-12-25T06:42:58.448Z-0000	0	01a2abf0-3f10-7000-a812-117f4b704f6c	1544e1f64d243b2a49de2bb568d1d3a7	a039fa5f-6b0b-aaa2-5dee-dba27e5246a4	Updated	1	{"price": 35.00}	{}
b108534c-333c-43ab-a344-597fae73523e	eac8fe8c16cf-0	4	2026-12-25T06:42:58.462Z-0000	2026-12-25T06:42:58.462Z-0000	0	01a2abf0-3f1e-7000-8092-2619e7d607ac	9aacaf4865d44cb9ca59810607073a3a	ea387300-0896-4a8a-19ce-f0c097d4ad9c	Deleted	2	{}	{}
\.


--
-- Name: hlc_mark; Type: SEQUENCE SET; Schema: gundb; Owner: postgres
--

SELECT pg_catalog.setval('gundb.hlc_mark', -9105526447620882432, true);


--
-- Name: view_number; Type: SEQUENCE SET; Schema: gundb; Owner: postgres
--

SELECT pg_catalog.setval('gundb.view_number', 2, true);


--
-- Name: product_id_seq; Type: SEQUENCE SET; Schema: public; Owner: postgres
--

SELECT pg_catalog.setval('public.product_id_seq', 2, true);


--
-- Name: definition definition_pkey; Type: CONSTRAINT; Schema: gundb; Owner: postgres
--

ALTER TABLE ONLY gundb.definition
    ADD CONSTRAINT definition_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: audit audit_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.audit
    ADD CONSTRAINT audit_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: counted counted_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.counted
    ADD CONSTRAINT counted_pkey PRIMARY KEY (key);


--
-- Name: merged merged_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.merged
    ADD CONSTRAINT merged_pkey PRIMARY KEY (id);


--
-- Name: moves moves_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.moves
    ADD CONSTRAINT moves_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: product product_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.product
    ADD CONSTRAINT product_pkey PRIMARY KEY (id);


--
-- Name: stock stock_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.stock
    ADD CONSTRAINT stock_pkey PRIMARY KEY (key);


--
-- Name: product product_pkey; Type: CONSTRAINT; Schema: tracked; Owner: postgres
--

ALTER TABLE ONLY tracked.product
    ADD CONSTRAINT product_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: definition_hlc_idx; Type: INDEX; Schema: gundb; Owner: postgres
--

CREATE INDEX definition_hlc_idx ON gundb.definition USING btree (hlc);


--
-- Name: definition_id_site_expr_idx; Type: INDEX; Schema: gundb; Owner: postgres
--

CREATE UNIQUE INDEX definition_id_site_expr_idx ON gundb.definition USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: definition_key_hlc_idx; Type: INDEX; Schema: gundb; Owner: postgres
--

CREATE INDEX definition_key_hlc_idx ON gundb.definition USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: audit_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX audit_hlc_idx ON public.audit USING btree (hlc);


--
-- Name: audit_id_site_expr_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE UNIQUE INDEX audit_id_site_expr_idx ON public.audit USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: audit_key_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX audit_key_hlc_idx ON public.audit USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: moves_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX moves_hlc_idx ON public.moves USING btree (hlc);


--
-- Name: moves_id_site_expr_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE UNIQUE INDEX moves_id_site_expr_idx ON public.moves USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: moves_key_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX moves_key_hlc_idx ON public.moves USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: product_hlc_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE INDEX product_hlc_idx ON tracked.product USING btree (hlc);


--
-- Name: product_id_site_expr_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE UNIQUE INDEX product_id_site_expr_idx ON tracked.product USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: product_key_hlc_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE INDEX product_key_hlc_idx ON tracked.product USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: definition gundb_guard; Type: TRIGGER; Schema: gundb; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON gundb.definition FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE gundb.definition ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: definition gundb_guard_truncate; Type: TRIGGER; Schema: gundb; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON gundb.definition FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE gundb.definition ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: definition zz_gundb_stamp; Type: TRIGGER; Schema: gundb; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON gundb.definition FOR EACH ROW EXECUTE FUNCTION gundb.stamp('gundb');

ALTER TABLE gundb.definition ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: audit gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON public.audit FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.audit ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: counted gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON public.counted FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_view();

ALTER TABLE public.counted ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: moves gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON public.moves FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: stock gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON public.stock FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_view();

ALTER TABLE public.stock ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: audit gundb_guard_truncate; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON public.audit FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.audit ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: moves gundb_guard_truncate; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON public.moves FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: product gundb_track; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_track AFTER INSERT OR DELETE OR UPDATE ON public.product FOR EACH ROW EXECUTE FUNCTION gundb.track('product', 'title', 'name');

ALTER TABLE public.product ENABLE ALWAYS TRIGGER gundb_track;


--
-- Name: product gundb_track_truncate; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_track_truncate BEFORE TRUNCATE ON public.product FOR EACH STATEMENT EXECUTE FUNCTION gundb.track();

ALTER TABLE public.product ENABLE ALWAYS TRIGGER gundb_track_truncate;


--
-- Name: audit zz_gundb_stamp; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON public.audit FOR EACH ROW EXECUTE FUNCTION gundb.stamp('audit');

ALTER TABLE public.audit ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: moves zz_gundb_stamp; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON public.moves FOR EACH ROW EXECUTE FUNCTION gundb.stamp('moves');

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: moves zz_gundb_views; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER zz_gundb_views AFTER INSERT ON public.moves FOR EACH STATEMENT EXECUTE FUNCTION gundb.maintain();

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER zz_gundb_views;


--
-- Name: product gundb_guard; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON tracked.product FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: product gundb_guard_tracked; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER gundb_guard_tracked BEFORE INSERT ON tracked.product FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_tracked();

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER gundb_guard_tracked;


--
-- Name: product gundb_guard_truncate; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON tracked.product FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: product zz_gundb_stamp; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON tracked.product FOR EACH ROW EXECUTE FUNCTION gundb.stamp('product');

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: SCHEMA tracked; Type: ACL; Schema: -; Owner: postgres
--

GRANT USAGE ON SCHEMA tracked TO PUBLIC;


--
-- Name: TABLE definition; Type: ACL; Schema: gundb; Owner: postgres
--

GRANT SELECT ON TABLE gundb.definition TO PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict fSOtCF0Zwu0TBxZ4e7TPAMOlaofdpetVcZDguzDzBhEEz5D4uobih6PZ2dvCbQN

