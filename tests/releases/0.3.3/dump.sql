--
-- PostgreSQL database dump
--

\restrict P5U8ivsWfUfpxIlhfl2RMsvm7zFWX9ZGKerseRHPBGSnGl8ivxKEHmmv4O52kVz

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
reader	moves	\N	{"db1080d0-5fc4-4462-b0c7-135c0757bf22": {"64ef4575-f69c-5105-9bc1-996c1d228e93": {"68763f093512-0": 60}}}	postgres	2026-12-26 05:28:47.144817+00	2026-12-26 05:28:47.148333+00
\.


--
-- Data for Name: definer; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.definer (site, since) FROM stdin;
d89e161b-12a1-43c3-8d63-95f2028e3ee4	2026-12-26 05:28:47.951782+00
db1080d0-5fc4-4462-b0c7-135c0757bf22	2026-12-26 05:28:47.951782+00
\.


--
-- Data for Name: definition; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.definition (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	1	2026-12-26T05:28:46.984Z-0000	2026-12-26T05:28:46.984Z-0000	0	01a2b0d2-ae88-7000-9bb3-a89e0542b900	ece87b9762081bd26503f42d30137220	93bc365d-2133-6515-20ca-a15f575c6a21	SiteNamed	db1080d0-5fc4-4462-b0c7-135c0757bf22	{"name": "paris", "site": "db1080d0-5fc4-4462-b0c7-135c0757bf22"}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	2	2026-12-26T05:28:47.009Z-0000	2026-12-26T05:28:47.009Z-0000	0	01a2b0d2-aea1-7000-b6ef-215d1546536a	e2c6b1e4f86f7e90e50de889ec87f5b8	17da11a2-bb4a-9386-aa10-0c38ef5b4793	StreamDeclared	moves	{"name": "moves", "closed": false}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	3	2026-12-26T05:28:47.024Z-0000	2026-12-26T05:28:47.024Z-0000	0	01a2b0d2-aeb0-7000-89e3-4b0b525e26b4	9077135a582ebe63f1dcea2c6d5d7b8e	5433e36d-7e31-ecb4-b6ea-86399488ee47	StreamDeclared	audit	{"name": "audit", "closed": false}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	4	2026-12-26T05:28:47.053Z-0000	2026-12-26T05:28:47.053Z-0000	0	01a2b0d2-aecd-7000-b710-28b0746f1e10	c58ace1fdbf6cff8499ed2ff06ac556b	0203e1fe-5695-a7b3-c579-177e8ddae02d	EventDefined	moves	{"type": "Checked", "schema": {"required": ["qty"]}, "stream": "moves", "version": 1}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	5	2026-12-26T05:28:47.185Z-0000	2026-12-26T05:28:47.185Z-0000	0	01a2b0d2-af51-7000-b234-9625469e70e6	4c1a2dc163c04cee5dc5d97d3e04573f	f02281ff-0500-618d-2cfb-029bcacc69de	StreamDeclared	product	{"name": "product", "closed": false}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	6	2026-12-26T05:28:47.187Z-0000	2026-12-26T05:28:47.185Z-0000	0	01a2b0d2-af53-7000-88b2-745ae96bf6a2	f08f9d851965156a2b880e0280326119	35cc0b7e-cc0f-c8eb-b7a7-ec2f0fc514da	TableTracked	product	{"key": ["id"], "origin": "db1080d0-5fc4-4462-b0c7-135c0757bf22", "columns": {"id": "id", "name": "name", "price": "price"}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	7	2026-12-26T05:28:47.202Z-0000	2026-12-26T05:28:47.185Z-0000	0	01a2b0d2-af62-7000-aef5-dc7b845977da	8900986f912c501ba565bb054a0708fa	a1484872-62df-f022-a0fd-3038f86c12fb	KeysClaimed	product/id	{"keys": [1, 2147483647], "origin": "db1080d0-5fc4-4462-b0c7-135c0757bf22"}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	8	2026-12-26T05:28:47.215Z-0000	2026-12-26T05:28:47.215Z-0000	0	01a2b0d2-af6f-7000-aa87-de7e8118eb7f	2c94d18d13ff03f083a7f86a8e8e615c	03d66e93-566f-b62f-cc05-c4f7314c654f	TableTracked	product	{"key": ["id"], "origin": "db1080d0-5fc4-4462-b0c7-135c0757bf22", "columns": {"id": "id", "price": "price", "title": "name"}}	{}
d89e161b-12a1-43c3-8d63-95f2028e3ee4	c937429393ba-0	1	2026-12-26T05:28:47.643Z-0000	2026-12-26T05:28:47.643Z-0000	0	01a2b0d2-b11b-7375-a3d7-34d85194f89d	b14742f440f83c6b01ec3dc37fa940ba	85d45241-e05a-57fc-8fa3-0dbbf85197e7	SiteNamed	d89e161b-12a1-43c3-8d63-95f2028e3ee4	{"name": "boat", "site": "d89e161b-12a1-43c3-8d63-95f2028e3ee4"}	{}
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
db1080d0-5fc4-4462-b0c7-135c0757bf22	114857072997650	0	{}	2026-12-26T05:28:46.963Z-0000
db1080d0-5fc4-4462-b0c7-135c0757bf22	230033840594738	0	{"db1080d0-5fc4-4462-b0c7-135c0757bf22": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"68763f093512-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"68763f093512-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"68763f093512-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"68763f093512-0": 8}}}	2026-12-26T05:28:51.963Z-0001
d89e161b-12a1-43c3-8d63-95f2028e3ee4	221239177352122	0	{}	\N
d89e161b-12a1-43c3-8d63-95f2028e3ee4	221239177352122	1	{"db1080d0-5fc4-4462-b0c7-135c0757bf22": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"68763f093512-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"68763f093512-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"68763f093512-0": 74, "d136ed5adf32-0": 1}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"68763f093512-0": 8}}}	\N
db1080d0-5fc4-4462-b0c7-135c0757bf22	230033840594738	1	{"d89e161b-12a1-43c3-8d63-95f2028e3ee4": {"64ef4575-f69c-5105-9bc1-996c1d228e93": {"c937429393ba-0": 2}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"c937429393ba-0": 1}}, "db1080d0-5fc4-4462-b0c7-135c0757bf22": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"68763f093512-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"68763f093512-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"68763f093512-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"68763f093512-0": 8}}}	2026-12-26T05:28:51.963Z-0004
\.


--
-- Data for Name: epoch_block; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.epoch_block (site, run, number, clock, since, later, thinned) FROM stdin;
\.


--
-- Data for Name: forget_due; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.forget_due (dot, stream, id, is_order, is_trusted, reason, sqlstate, since, tries) FROM stdin;
\.


--
-- Data for Name: forget_name; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.forget_name (id, stream, "order") FROM stdin;
\.


--
-- Data for Name: forget_order; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.forget_order (stream, id, site, record) FROM stdin;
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
db1080d0-5fc4-4462-b0c7-135c0757bf22	114857072997650	\N	2026-12-26T05:28:46.963Z-0000
db1080d0-5fc4-4462-b0c7-135c0757bf22	230033840594738	114857072997650	2026-12-26T05:28:51.963Z-0001
\.


--
-- Data for Name: peer; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peer (name, url, push, pull, accept, options, paused_since, paused_reason, added) FROM stdin;
tokyo	file:///media/stick	{moves}	{*}	any	{}	\N	\N	2026-12-26 05:28:47.149012+00
hub	postgres://paris@hub.invalid/shop	{*}	{*}	any	{}	2026-12-26 05:28:47.152355+00	recorded	2026-12-26 05:28:47.151413+00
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
2026-12-26 05:28:47.149012+00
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
db1080d0-5fc4-4462-b0c7-135c0757bf22	2026-12-26T05:28:47.139Z-0000	2026-12-26T05:28:47.140Z-0000	64ef4575-f69c-5105-9bc1-996c1d228e93	1
db1080d0-5fc4-4462-b0c7-135c0757bf22	2026-12-26T05:28:47.139Z-0000	2026-12-26T05:28:47.140Z-0000	20fe9d37-b26f-5002-8861-80470dfa32b6	1
db1080d0-5fc4-4462-b0c7-135c0757bf22	2026-12-26T05:28:47.185Z-0000	2026-12-26T05:28:47.202Z-0000	6658f1db-a14e-57f0-9b7a-ac1e62b9164f	3
db1080d0-5fc4-4462-b0c7-135c0757bf22	2026-12-26T05:28:47.185Z-0000	2026-12-26T05:28:47.202Z-0000	5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36	2
\.


--
-- Data for Name: staged; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.staged (site, run, xact, "greatest", dot, kind, stream, until, accepted, reason, since, tries, document, sqlstate) FROM stdin;
\.


--
-- Data for Name: table_late; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.table_late (relation, key, hlc, dot, reason, sqlstate, since, tries, tried) FROM stdin;
\.


--
-- Data for Name: trust_note; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.trust_note (name, note) FROM stdin;
\.


--
-- Data for Name: view_begin; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_begin (view, types) FROM stdin;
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
1	k5	db1080d0-5fc4-4462-b0c7-135c0757bf22/64ef4575-f69c-5105-9bc1-996c1d228e93/68763f093512-0/69	column "total", path qty: "no number" is not a number	22P02	f	2026-12-26 05:28:47.118025+00	1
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
1	\\x02026b30	\\x01010101a2b0d2aef30002db1080d05fc44462b0c7135c0757bf2268763f0935120000070001a2b0d2aef6000bdb1080d05fc44462b0c7135c0757bf2268763f0935120000380000080e010803333738020805080333373803010414323032362d30332d30325430383a30383a30305a0401050a323032362d30322d313806010001a2b0d2aef6000bdb1080d05fc44462b0c7135c0757bf2268763f09351200003800010207706c616365203207010001a2b0d2aef30002db1080d05fc44462b0c7135c0757bf2268763f093512000007000107087b226e223a20377d0601010214323032362d30332d30395430383a30353a30305a01a2b0d2aef50005db1080d05fc44462b0c7135c0757bf2268763f09351200002300010207706c61636520320801030474727565010001a2b0d2aef6000bdb1080d05fc44462b0c7135c0757bf2268763f09351200003800010207706c61636520320101a2b0d2aef6000bdb1080d05fc44462b0c7135c0757bf2268763f093512000038000900000a000b00000c000d0000
1	\\x02026b36	\\x01010101a2b0d2aef30008db1080d05fc44462b0c7135c0757bf2268763f09351200000d0001a2b0d2aef6000adb1080d05fc44462b0c7135c0757bf2268763f0935120000370000040e010403323034020405040332303403010414323032362d30332d30315430383a30373a30305a0401050a323032362d30322d313506010001a2b0d2aef6000adb1080d05fc44462b0c7135c0757bf2268763f09351200003700010207706c616365203107010001a2b0d2aef30008db1080d05fc44462b0c7135c0757bf2268763f09351200000d000107097b226e223a2031337d0601010214323032362d30332d30365430383a30313a30305a01a2b0d2aef5000bdb1080d05fc44462b0c7135c0757bf2268763f09351200002900010207706c61636520320801030474727565010001a2b0d2aef6000adb1080d05fc44462b0c7135c0757bf2268763f09351200003700010207706c61636520310101a2b0d2aef6000adb1080d05fc44462b0c7135c0757bf2268763f093512000037000900000a000b00000c000d0000
2	\\x02026b36	\\x010101a2b0d2aef6000adb1080d05fc44462b0c7135c0757bf2268763f0935120000370004197b226e223a20342c20226c617374223a20224d6f766564227d
2	\\x02026b31	\\x010101a2b0d2c1fb0003d89e161b12a143c38d6395f2028e3ee4c937429393ba00000101101a7b226e223a2031362c20226c617374223a20224d6f766564227d
1	\\x02026b35	\\x01010101a2b0d2aef30000db1080d05fc44462b0c7135c0757bf2268763f0935120000050001a2b0d2aef60009db1080d05fc44462b0c7135c0757bf2268763f0935120000360000080e010803333534020805080333353403010414323032362d30332d30315430383a30343a30305a0401050a323032362d30322d313806010001a2b0d2aef60009db1080d05fc44462b0c7135c0757bf2268763f09351200003600010207706c616365203007010001a2b0d2aef30000db1080d05fc44462b0c7135c0757bf2268763f093512000005000107087b226e223a20357d0601010214323032362d30332d30395430383a30363a30305a01a2b0d2aef40006db1080d05fc44462b0c7135c0757bf2268763f09351200001a00010207706c61636520320801030474727565010001a2b0d2aef60009db1080d05fc44462b0c7135c0757bf2268763f09351200003600010207706c61636520300101a2b0d2aef60009db1080d05fc44462b0c7135c0757bf2268763f093512000036000900000a000b00000c000d0000
2	\\x02036e6577	\\x010101a2b0d2c1fb0004d89e161b12a143c38d6395f2028e3ee4c937429393ba0000020101197b226e223a20312c20226c617374223a20224d6f766564227d
2	\\x02026b30	\\x010101a2b0d2aef6000bdb1080d05fc44462b0c7135c0757bf2268763f0935120000380008197b226e223a20382c20226c617374223a20224d6f766564227d
1	\\x02026b31	\\x01010301a2b0d2c1fb0003d89e161b12a143c38d6395f2028e3ee4c937429393ba0000010101a2b0d2c1fb0003d89e161b12a143c38d6395f2028e3ee4c937429393ba0000010101a2b0d2aef10000db1080d05fc44462b0c7135c0757bf2268763f0935120000010001a2b0d2af240000db1080d05fc44462b0c7135c0757bf2268763f09351200004a0001a2b0d2c1fb0002db1080d05fc44462b0c7135c0757bf22d136ed5adf320000010001a2b0d2c1fb0002db1080d05fc44462b0c7135c0757bf22d136ed5adf320000010000100e010d053439372e350210050d053530312e3503010414323032362d30332d30315430383a30363a30305a0401050a323032362d30322d313806010001a2b0d2c1fb0003d89e161b12a143c38d6395f2028e3ee4c937429393ba00000101010204626f617407010001a2b0d2aef10000db1080d05fc44462b0c7135c0757bf2268763f093512000001000107087b226e223a20317d0601010214323032362d30332d30395431303a30303a30305a01a2b0d2c1fb0003d89e161b12a143c38d6395f2028e3ee4c937429393ba00000101010204626f61740801030474727565010001a2b0d2c1fb0003d89e161b12a143c38d6395f2028e3ee4c937429393ba00000101010204626f61740201a2b0d2c1fb0003d89e161b12a143c38d6395f2028e3ee4c937429393ba0000010101a2b0d2aef6000cdb1080d05fc44462b0c7135c0757bf2268763f093512000039000901020162010001a2b0d2af0e0002db1080d05fc44462b0c7135c0757bf2268763f09351200003f00000101a2b0d2af0e0003db1080d05fc44462b0c7135c0757bf2268763f093512000040000a0202016100010001a2b0d2af0e0003db1080d05fc44462b0c7135c0757bf2268763f093512000040000201620101a2b0d2af0e0002db1080d05fc44462b0c7135c0757bf2268763f09351200003f00000b00000c000d0000
1	\\x02036e6577	\\x01010101a2b0d2c1fb0004d89e161b12a143c38d6395f2028e3ee4c937429393ba0000020101a2b0d2c1fb0004d89e161b12a143c38d6395f2028e3ee4c937429393ba0000020100010e010101380201050101380300040006010001a2b0d2c1fb0004d89e161b12a143c38d6395f2028e3ee4c937429393ba00000201010204626f6174070006000801030474727565010001a2b0d2c1fb0004d89e161b12a143c38d6395f2028e3ee4c937429393ba00000201010204626f61740101a2b0d2c1fb0004d89e161b12a143c38d6395f2028e3ee4c937429393ba000002010900000a000b00000c000d0000
1	\\x02026b32	\\x01010101a2b0d2aef20000db1080d05fc44462b0c7135c0757bf2268763f0935120000020001a2b0d2af0e0005db1080d05fc44462b0c7135c0757bf2268763f09351200004200000b0e010903343035020b05090334303503010414323032362d30332d30315430383a30393a30305a0401050a323032362d30322d313806010001a2b0d2aef70000db1080d05fc44462b0c7135c0757bf2268763f09351200003a00010207706c616365203107010001a2b0d2aef20000db1080d05fc44462b0c7135c0757bf2268763f093512000002000107087b226e223a20327d0601010214323032362d30332d30395430383a30343a30305a01a2b0d2aef5000edb1080d05fc44462b0c7135c0757bf2268763f09351200002c00010207706c61636520320801030474727565010001a2b0d2aef70000db1080d05fc44462b0c7135c0757bf2268763f09351200003a00010207706c61636520310101a2b0d2aef70000db1080d05fc44462b0c7135c0757bf2268763f09351200003a000900000a000b01030474727565010001a2b0d2af0e0004db1080d05fc44462b0c7135c0757bf2268763f0935120000410000000c010304747275650101a2b0d2af0e0004db1080d05fc44462b0c7135c0757bf2268763f09351200004100000d0102016e010001a2b0d2af0e0005db1080d05fc44462b0c7135c0757bf2268763f0935120000420001070422c3a9220101a2b0d2af0e0005db1080d05fc44462b0c7135c0757bf2268763f09351200004200
1	\\x02026b33	\\x0101000101a2b0d2af0e0006db1080d05fc44462b0c7135c0757bf2268763f09351200004300000e01000130020005000130030004000600070006000800000900000a000b00000c000d0000
1	\\x02026b34	\\x01010101a2b0d2aef20002db1080d05fc44462b0c7135c0757bf2268763f0935120000040001a2b0d2af0e0007db1080d05fc44462b0c7135c0757bf2268763f09351200004400000a0e010903343332020a050a0334333303010414323032362d30332d30315430383a30383a30305a0401050a323032362d30322d313806010001a2b0d2aef70002db1080d05fc44462b0c7135c0757bf2268763f09351200003c00010207706c616365203007010001a2b0d2aef20002db1080d05fc44462b0c7135c0757bf2268763f093512000004000107087b226e223a20347d0601010214323032362d30332d30395430383a30333a30305a01a2b0d2aef60008db1080d05fc44462b0c7135c0757bf2268763f09351200003500010207706c61636520320801030474727565010001a2b0d2aef70002db1080d05fc44462b0c7135c0757bf2268763f09351200003c00010207706c61636520300101a2b0d2aef70002db1080d05fc44462b0c7135c0757bf2268763f09351200003c000900000a000b00000c000d0000
2	\\x02026b32	\\x010101a2b0d2af0e0005db1080d05fc44462b0c7135c0757bf2268763f093512000042000b1a7b226e223a2031312c20226c617374223a20224e6f746564227d
2	\\x02026b33	\\x010101a2b0d2af0e0006db1080d05fc44462b0c7135c0757bf2268763f093512000043000a197b226e223a2031302c20226c617374223a2022476f6e65227d
2	\\x02026b34	\\x010101a2b0d2af0e0007db1080d05fc44462b0c7135c0757bf2268763f093512000044000a1c7b226e223a2031302c20226c617374223a2022436865636b6564227d
2	\\x02026b35	\\x010101a2b0d2af0e0008db1080d05fc44462b0c7135c0757bf2268763f0935120000450009197b226e223a20392c20226c617374223a20224d6f766564227d
\.


--
-- Data for Name: view_suspect; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_suspect (view) FROM stdin;
\.


--
-- Data for Name: view_upcast; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_upcast (view, upcasts) FROM stdin;
\.


--
-- Data for Name: audit; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.audit (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	1	2026-12-26T05:28:47.139Z-0000	2026-12-26T05:28:47.139Z-0000	0	01a2b0d2-af23-7000-9e27-f2348cb26d01	0365cede3f7c23bee1c4b501c6ddd709	fe938ad4-006b-1e3d-51be-1751deec328e	Seen	k1	{}	{}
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
1	{"pncounter": {"db1080d0-5fc4-4462-b0c7-135c0757bf22/cb86a00000000000": [5, 0]}}	{"set": {"live": [["a", "db1080d0-5fc4-4462-b0c7-135c0757bf22/cb86a00000000000", 1]], "seen": {"db1080d0-5fc4-4462-b0c7-135c0757bf22/cb86a00000000000": [[1, 1]]}}}	{"lww": {"at": "2026-12-26T05:28:47.157Z-0000", "by": "db1080d0-5fc4-4462-b0c7-135c0757bf22/cb86a00000000000", "value": "b"}}
\.


--
-- Data for Name: moves; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.moves (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	1	2026-12-26T05:28:47.089Z-0000	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef1-7000-8be7-0fe43f69c051	0ac0268c37121a27ee7dfcba057a4880	2eafcd07-a48e-8a85-f7d3-2a807c47e912	Moved	k1	{"at": "2026-03-02T08:01:00Z", "day": "2026-02-11", "qty": 1.5, "place": "place 1", "document": {"n": 1}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	2	2026-12-26T05:28:47.090Z-0000	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef2-7000-99d9-bc02403b1a59	f88028cecebdfc0200877e742bb74653	a9988f8f-93e5-d46f-7368-23d14caa3ecc	Moved	k2	{"at": "2026-03-03T08:02:00Z", "day": "2026-02-12", "qty": 3.0, "place": "place 2", "document": {"n": 2}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	3	2026-12-26T05:28:47.090Z-0001	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef2-7001-b00c-f8e6ac2d24bc	a6640f88a91156c1da6fd05725890725	72bb4d0b-2cd0-aa43-752c-3922b9302f8f	Moved	k3	{"at": "2026-03-04T08:03:00Z", "day": "2026-02-13", "qty": 4.5, "place": "place 0", "document": {"n": 3}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	4	2026-12-26T05:28:47.090Z-0002	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef2-7002-9fa9-0e81b4ab9f1a	f04d3cfed921c55d29d67517abed1d0b	60789bde-1d44-fd9a-917b-2a542665347a	Moved	k4	{"at": "2026-03-05T08:04:00Z", "day": "2026-02-14", "qty": 6.0, "place": "place 1", "document": {"n": 4}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	5	2026-12-26T05:28:47.091Z-0000	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7000-b1b2-5e71fe3806dd	5e1c6e7a99eefc3e81b9cad7aeae9d68	f52239f3-423f-b8c6-e1e6-eebc2e117c29	Moved	k5	{"at": "2026-03-06T08:05:00Z", "day": "2026-02-15", "qty": 7.5, "place": "place 2", "document": {"n": 5}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	6	2026-12-26T05:28:47.091Z-0001	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7001-b1ec-5d045b1e26ce	e9e51c8b49a369cf15ba7ff7306b22af	83251a24-0c14-d847-8eb4-f7bf8b9a3d72	Moved	k6	{"at": "2026-03-07T08:06:00Z", "day": "2026-02-16", "qty": 9.0, "place": "place 0", "document": {"n": 6}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	7	2026-12-26T05:28:47.091Z-0002	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7002-bb88-df94de47ccc0	953fb53f451a91460fe71018b5afeb18	81451b28-ee20-4b2a-2760-6450db15c74b	Moved	k0	{"at": "2026-03-08T08:07:00Z", "day": "2026-02-17", "qty": 10.5, "place": "place 1", "document": {"n": 7}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	8	2026-12-26T05:28:47.091Z-0003	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7003-8a3f-ed0bedcdac5e	68b8261004cd1a68a9fcd5bda8ebdd03	e6b70411-2787-2940-50c5-5568d301e148	Moved	k1	{"at": "2026-03-09T08:08:00Z", "day": "2026-02-18", "qty": 12.0, "place": "place 2", "document": {"n": 8}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	9	2026-12-26T05:28:47.091Z-0004	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7004-b2e5-44aa77e09ba9	1857f8673dcd3c7650bdb50259829610	4e41e191-91ff-9a5f-b139-13efcf413a58	Moved	k2	{"at": "2026-03-01T08:09:00Z", "day": "2026-02-10", "qty": 13.5, "place": "place 0", "document": {"n": 9}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	10	2026-12-26T05:28:47.091Z-0005	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7005-997a-5295792eb0c8	6355094042f61ea9abf781007a89265f	2dbffb22-aaa0-2507-13d2-7e39056f44a5	Moved	k3	{"at": "2026-03-02T08:00:00Z", "day": "2026-02-11", "qty": 15.0, "place": "place 1", "document": {"n": 10}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	11	2026-12-26T05:28:47.091Z-0006	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7006-b01d-b5f08bbfa703	a84e537dfe485719fd9cc63990a14614	63f883b1-2f11-62a9-af56-163756107004	Moved	k4	{"at": "2026-03-03T08:01:00Z", "day": "2026-02-12", "qty": 16.5, "place": "place 2", "document": {"n": 11}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	12	2026-12-26T05:28:47.091Z-0007	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7007-ae71-e03414b8b2d4	d03b7e1d10e54a4a71e662a2fa1e8bc2	46066b5f-03dd-14ce-0d33-586ae3c1de90	Moved	k5	{"at": "2026-03-04T08:02:00Z", "day": "2026-02-13", "qty": 18.0, "place": "place 0", "document": {"n": 12}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	13	2026-12-26T05:28:47.091Z-0008	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7008-96be-4c88d9aa03d4	055768452fdc3dd143502ed98c1e0a9b	7d355cfd-2611-91dd-3dcf-aaff77154044	Moved	k6	{"at": "2026-03-05T08:03:00Z", "day": "2026-02-14", "qty": 19.5, "place": "place 1", "document": {"n": 13}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	14	2026-12-26T05:28:47.091Z-0009	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-7009-96a0-0b1ad4f871f0	395987f20e65f867dacd220e7fe621e4	7032aacb-25ca-1e90-c6bc-45beaea88535	Moved	k0	{"at": "2026-03-06T08:04:00Z", "day": "2026-02-15", "qty": 21.0, "place": "place 2", "document": {"n": 14}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	15	2026-12-26T05:28:47.091Z-000a	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-700a-9929-7f20c2cd0a04	39f0bbd80146788c99f6b8831c320945	c727db5a-e48a-523d-a58e-41fabe12dd35	Moved	k1	{"at": "2026-03-07T08:05:00Z", "day": "2026-02-16", "qty": 22.5, "place": "place 0", "document": {"n": 15}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	16	2026-12-26T05:28:47.091Z-000b	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-700b-af37-eb7288419b0d	4a10c0aa79eae3cab13b67ee7da3ea71	3c1cd477-0ad5-4461-a0d9-35b456c84cdb	Moved	k2	{"at": "2026-03-08T08:06:00Z", "day": "2026-02-17", "qty": 24.0, "place": "place 1", "document": {"n": 16}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	17	2026-12-26T05:28:47.091Z-000c	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-700c-97bf-4c0441133db9	95f9bc965212ea759d04b59bd67223b7	401b7407-2a11-3866-c1ae-7629a1261fb7	Moved	k3	{"at": "2026-03-09T08:07:00Z", "day": "2026-02-18", "qty": 25.5, "place": "place 2", "document": {"n": 17}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	18	2026-12-26T05:28:47.091Z-000d	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-700d-9c29-734da5b00d26	2e5f6150697db7fa01b5f82dd98b2772	7ad2420f-8277-c8a9-880a-c082f6c2ff45	Moved	k4	{"at": "2026-03-01T08:08:00Z", "day": "2026-02-10", "qty": 27.0, "place": "place 0", "document": {"n": 18}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	19	2026-12-26T05:28:47.091Z-000e	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef3-700e-af1a-1137da3bef63	445c4154ac58cb27f1a88c79311fac3a	f3faf7a8-c12f-19c1-203f-9f6a0b5eb7ae	Moved	k5	{"at": "2026-03-02T08:09:00Z", "day": "2026-02-11", "qty": 28.5, "place": "place 1", "document": {"n": 19}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	20	2026-12-26T05:28:47.092Z-0000	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7000-baa5-007659f4b751	0b1077778ff229c863e59d0a90b10f9d	112744c9-0b38-7bb3-19b7-09a59d0c3501	Moved	k6	{"at": "2026-03-03T08:00:00Z", "day": "2026-02-12", "qty": 30.0, "place": "place 2", "document": {"n": 20}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	21	2026-12-26T05:28:47.092Z-0001	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7001-8631-fb01cc02fdfe	59b3f74a2ff7a30d8ebff9cbf0a95979	7729e3d8-ea4e-f4b9-1b56-c68efe2e0100	Moved	k0	{"at": "2026-03-04T08:01:00Z", "day": "2026-02-13", "qty": 31.5, "place": "place 0", "document": {"n": 21}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	22	2026-12-26T05:28:47.092Z-0002	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7002-9ea7-9d2b05ae0d90	479c51bac737fb7930cbbc349b868c59	8acfd878-9526-f8cd-549b-c80776b98404	Moved	k1	{"at": "2026-03-05T08:02:00Z", "day": "2026-02-14", "qty": 33.0, "place": "place 1", "document": {"n": 22}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	23	2026-12-26T05:28:47.092Z-0003	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7003-a336-b35501f048cd	2a9ec6c4c241b21c60749343d58a4c8e	04e74cf4-e745-8b94-c084-6fef217d1e84	Moved	k2	{"at": "2026-03-06T08:03:00Z", "day": "2026-02-15", "qty": 34.5, "place": "place 2", "document": {"n": 23}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	24	2026-12-26T05:28:47.092Z-0004	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7004-87ce-4bdc7e740ca9	1535c338d89468d8e85292566636ec8e	dbe0e5be-024c-827c-0dec-1ea7f22af0fb	Moved	k3	{"at": "2026-03-07T08:04:00Z", "day": "2026-02-16", "qty": 36.0, "place": "place 0", "document": {"n": 24}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	25	2026-12-26T05:28:47.092Z-0005	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7005-a1f0-13731605c9bc	4b4353f373988abe2ae19e90bd0e4112	ed64a2f3-f071-b91d-51da-b0ec4ff53381	Moved	k4	{"at": "2026-03-08T08:05:00Z", "day": "2026-02-17", "qty": 37.5, "place": "place 1", "document": {"n": 25}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	26	2026-12-26T05:28:47.092Z-0006	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7006-9d80-b96a09f7ca2c	8a28ff10d9e13f972615a2b8c3abaa81	067f905e-2b36-1773-7064-00b315cb00fe	Moved	k5	{"at": "2026-03-09T08:06:00Z", "day": "2026-02-18", "qty": 39.0, "place": "place 2", "document": {"n": 26}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	27	2026-12-26T05:28:47.092Z-0007	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7007-b0b5-32d26db753b7	6e3b98bd030629538f5ef5dc7ab63ba7	4dd202e5-384e-6ccb-08ac-089d477cf90c	Moved	k6	{"at": "2026-03-01T08:07:00Z", "day": "2026-02-10", "qty": 40.5, "place": "place 0", "document": {"n": 27}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	28	2026-12-26T05:28:47.092Z-0008	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7008-becf-37785c4ae49b	fdb23f7b3589dea0dc16e3530136e829	6ff3874b-6bf8-812c-46a5-6de0929ccd8c	Moved	k0	{"at": "2026-03-02T08:08:00Z", "day": "2026-02-11", "qty": 42.0, "place": "place 1", "document": {"n": 28}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	29	2026-12-26T05:28:47.092Z-0009	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef4-7009-990b-37bff87110ce	ad00b9f795fa121dc6e90c86e132db08	20368932-3004-0be0-3212-92b18370b30b	Moved	k1	{"at": "2026-03-03T08:09:00Z", "day": "2026-02-12", "qty": 43.5, "place": "place 2", "document": {"n": 29}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	30	2026-12-26T05:28:47.093Z-0000	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7000-9210-a962d8ab7958	54d5d9ba1fe868fe0fd57e9b47e32594	e64abe3c-5556-bd57-4572-06f26733a719	Moved	k2	{"at": "2026-03-04T08:00:00Z", "day": "2026-02-13", "qty": 45.0, "place": "place 0", "document": {"n": 30}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	31	2026-12-26T05:28:47.093Z-0001	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7001-a3da-bcb177172171	45997677053a8cb0753df29092d07eff	fb5417c7-689a-5ac2-5d22-edceb9551334	Moved	k3	{"at": "2026-03-05T08:01:00Z", "day": "2026-02-14", "qty": 46.5, "place": "place 1", "document": {"n": 31}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	32	2026-12-26T05:28:47.093Z-0002	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7002-bf61-c17e751a078e	ad9263f3cae299df0b6f9d3cd623eff7	dda29ceb-a99c-ee6f-7de3-c9bfa8ac3cd7	Moved	k4	{"at": "2026-03-06T08:02:00Z", "day": "2026-02-15", "qty": 48.0, "place": "place 2", "document": {"n": 32}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	33	2026-12-26T05:28:47.093Z-0003	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7003-83cd-a27b693543bb	5d63e6e60f8e242bb159111e4d9fdfb2	9d038413-4880-46e5-6e93-f6028ade2501	Moved	k5	{"at": "2026-03-07T08:03:00Z", "day": "2026-02-16", "qty": 49.5, "place": "place 0", "document": {"n": 33}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	34	2026-12-26T05:28:47.093Z-0004	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7004-9eb9-830f2aeb30d8	149c402f4d4cb30672259435ac090e27	257e1e18-e4a1-ccc3-87a6-16bc53f43e80	Moved	k6	{"at": "2026-03-08T08:04:00Z", "day": "2026-02-17", "qty": 51.0, "place": "place 1", "document": {"n": 34}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	35	2026-12-26T05:28:47.093Z-0005	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7005-87ec-390705e69db0	848b8a1c3d7b4e918d68cbe03d8dd188	1c67da92-9a70-a0dc-36a0-ff5576a9bf69	Moved	k0	{"at": "2026-03-09T08:05:00Z", "day": "2026-02-18", "qty": 52.5, "place": "place 2", "document": {"n": 35}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	36	2026-12-26T05:28:47.093Z-0006	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7006-a680-989db47ff0ae	c9f9853475da4c0e3777bccf252416f5	35bed5ef-4e9d-72aa-6518-0952457ecc50	Moved	k1	{"at": "2026-03-01T08:06:00Z", "day": "2026-02-10", "qty": 54.0, "place": "place 0", "document": {"n": 36}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	37	2026-12-26T05:28:47.093Z-0007	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7007-bbda-5fa8d551e219	f6b209b3663f732f2530fd26a64d7ddc	d3483852-703c-e9d4-1ed0-66cf7634fc82	Moved	k2	{"at": "2026-03-02T08:07:00Z", "day": "2026-02-11", "qty": 55.5, "place": "place 1", "document": {"n": 37}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	38	2026-12-26T05:28:47.093Z-0008	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7008-8049-cc35ac5d44d8	6b025da8fc7f78b84606c15fd102e74f	51fe1e92-ca05-10ae-c28d-e177717d99f6	Moved	k3	{"at": "2026-03-03T08:08:00Z", "day": "2026-02-12", "qty": 57.0, "place": "place 2", "document": {"n": 38}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	39	2026-12-26T05:28:47.093Z-0009	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-7009-9537-be28ccf59e03	0bd51e39c6782a5cba154ac977747b5b	13ba879f-3f34-a336-21b5-72f1351dbc7a	Moved	k4	{"at": "2026-03-04T08:09:00Z", "day": "2026-02-13", "qty": 58.5, "place": "place 0", "document": {"n": 39}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	40	2026-12-26T05:28:47.093Z-000a	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-700a-8b09-2b8c78f4414a	6cbc14aee06916e9a5b8782f7bce47e7	5de5ccd3-f92f-e388-e5fa-5639c5388664	Moved	k5	{"at": "2026-03-05T08:00:00Z", "day": "2026-02-14", "qty": 60.0, "place": "place 1", "document": {"n": 40}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	41	2026-12-26T05:28:47.093Z-000b	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-700b-9e44-e68216d8789a	25e5ea220b7546952b7a008c179ccea9	32252dc1-77d5-a6e9-1132-8c26a63647b7	Moved	k6	{"at": "2026-03-06T08:01:00Z", "day": "2026-02-15", "qty": 61.5, "place": "place 2", "document": {"n": 41}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	42	2026-12-26T05:28:47.093Z-000c	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-700c-a0db-cfbda695c32a	6e3d5adb8add0e2e5beec77bded990d4	ac81e3f7-76e8-c8a7-ed8c-a070a6dce61a	Moved	k0	{"at": "2026-03-07T08:02:00Z", "day": "2026-02-16", "qty": 63.0, "place": "place 0", "document": {"n": 42}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	43	2026-12-26T05:28:47.093Z-000d	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-700d-a388-6fffbfb0e1b4	3d12750c936f75557fdc524c2a107a5d	d6d46423-d1d7-be99-d429-24e8e317c97c	Moved	k1	{"at": "2026-03-08T08:03:00Z", "day": "2026-02-17", "qty": 64.5, "place": "place 1", "document": {"n": 43}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	44	2026-12-26T05:28:47.093Z-000e	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef5-700e-93b0-185e18cb4235	67bf60b28b8897144d86e24801214ca3	87392f66-8b38-fd5c-33d6-4eb0e237f74f	Moved	k2	{"at": "2026-03-09T08:04:00Z", "day": "2026-02-18", "qty": 66.0, "place": "place 2", "document": {"n": 44}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	45	2026-12-26T05:28:47.094Z-0000	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7000-b84c-9ce76036c459	e7987c7cf21a402515293861b39193d3	b905a074-1a3e-31d0-7063-08721fd4e6a3	Moved	k3	{"at": "2026-03-01T08:05:00Z", "day": "2026-02-10", "qty": 67.5, "place": "place 0", "document": {"n": 45}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	46	2026-12-26T05:28:47.094Z-0001	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7001-96c3-d04a3798975b	92f9f6bce612b233f30d09a535031676	b7f3c0ca-9d0d-227b-4e70-21d72a644477	Moved	k4	{"at": "2026-03-02T08:06:00Z", "day": "2026-02-11", "qty": 69.0, "place": "place 1", "document": {"n": 46}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	47	2026-12-26T05:28:47.094Z-0002	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7002-8550-bbd95809a285	9315bed74da8bb58c3a10afddc4f5b9d	92266d6f-fe78-7b2b-d387-cad77b8e0099	Moved	k5	{"at": "2026-03-03T08:07:00Z", "day": "2026-02-12", "qty": 70.5, "place": "place 2", "document": {"n": 47}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	48	2026-12-26T05:28:47.094Z-0003	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7003-a7c5-15e231b8718d	ddbac270a8315aae5ab7d428bb460c13	9c8ec72c-dde2-dbbd-c127-bbeffb56a507	Moved	k6	{"at": "2026-03-04T08:08:00Z", "day": "2026-02-13", "qty": 72.0, "place": "place 0", "document": {"n": 48}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	49	2026-12-26T05:28:47.094Z-0004	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7004-a74e-0bdd0ab739f9	0b16c7495be44af740f5e6e59887dd8d	38e1ad75-4c9a-13fa-8d8c-ff9d72d13d5b	Moved	k0	{"at": "2026-03-05T08:09:00Z", "day": "2026-02-14", "qty": 73.5, "place": "place 1", "document": {"n": 49}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	50	2026-12-26T05:28:47.094Z-0005	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7005-810d-14e1d1dc55a6	0b6f0ecba847b58f0a3d5dfe7897e0d6	0840b13b-b5cd-aced-e6e4-a4deeb86a257	Moved	k1	{"at": "2026-03-06T08:00:00Z", "day": "2026-02-15", "qty": 75.0, "place": "place 2", "document": {"n": 50}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	51	2026-12-26T05:28:47.094Z-0006	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7006-b23a-6224c1c343dc	ae232f2419a6db50c0bc9d00e1313841	78900ba9-9b38-a4d3-1c6b-72bb2cec0aa0	Moved	k2	{"at": "2026-03-07T08:01:00Z", "day": "2026-02-16", "qty": 76.5, "place": "place 0", "document": {"n": 51}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	52	2026-12-26T05:28:47.094Z-0007	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7007-a8ef-f85e1f7d0c29	5bba9ea7d3d4bb854741a37197e0906e	26a77fde-52a4-fb39-6ca7-c0971777e164	Moved	k3	{"at": "2026-03-08T08:02:00Z", "day": "2026-02-17", "qty": 78.0, "place": "place 1", "document": {"n": 52}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	53	2026-12-26T05:28:47.094Z-0008	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7008-8f8c-6adb2fdc1d92	5c0e7d0484f9f3272b1da60730cb3636	6411e4b7-8af0-98f4-60aa-60deea5d3068	Moved	k4	{"at": "2026-03-09T08:03:00Z", "day": "2026-02-18", "qty": 79.5, "place": "place 2", "document": {"n": 53}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	54	2026-12-26T05:28:47.094Z-0009	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-7009-8824-78b234874f3e	cf5de8d4210746bb55bcdb5a668f60fd	045fc2dd-d2b0-77ff-833f-6e79ec991a15	Moved	k5	{"at": "2026-03-01T08:04:00Z", "day": "2026-02-10", "qty": 81.0, "place": "place 0", "document": {"n": 54}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	55	2026-12-26T05:28:47.094Z-000a	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-700a-9876-b2b09a5f64e9	e455f10c9a4161a7c46a97b3c35fe2aa	043cb9fb-1158-363c-e466-06c79ac514b7	Moved	k6	{"at": "2026-03-02T08:05:00Z", "day": "2026-02-11", "qty": 82.5, "place": "place 1", "document": {"n": 55}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	56	2026-12-26T05:28:47.094Z-000b	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-700b-b55f-4c84a4cb39aa	ca00c349d7ac49e09c4d32ee2073d577	7d8a2629-c181-a34a-8db7-de975c14fe96	Moved	k0	{"at": "2026-03-03T08:06:00Z", "day": "2026-02-12", "qty": 84.0, "place": "place 2", "document": {"n": 56}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	57	2026-12-26T05:28:47.094Z-000c	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef6-700c-9273-42a6a619e813	96140016ab14eeae109b19c7e8305980	92dff07d-dc9a-9d49-7c30-069cbe93c97f	Moved	k1	{"at": "2026-03-04T08:07:00Z", "day": "2026-02-13", "qty": 85.5, "place": "place 0", "document": {"n": 57}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	58	2026-12-26T05:28:47.095Z-0000	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef7-7000-a9f5-a4a2ce960f1d	7d07668344c5785e2e1b0c9a21d015e3	06aa6f8d-d0b6-5932-08a8-0ac23fff5c6b	Moved	k2	{"at": "2026-03-05T08:08:00Z", "day": "2026-02-14", "qty": 87.0, "place": "place 1", "document": {"n": 58}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	59	2026-12-26T05:28:47.095Z-0001	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef7-7001-9043-21c73fa48901	bbdf5d678eec9acf9082c1870fda4520	eeaf221a-0aac-ad06-1c7a-6e989b1079c4	Moved	k3	{"at": "2026-03-06T08:09:00Z", "day": "2026-02-15", "qty": 88.5, "place": "place 2", "document": {"n": 59}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	60	2026-12-26T05:28:47.095Z-0002	2026-12-26T05:28:47.089Z-0000	0	01a2b0d2-aef7-7002-9375-b25c51f48b55	22351425000519637023a90ccf805b7c	097517b3-8c94-4201-a614-84e44cd7e368	Moved	k4	{"at": "2026-03-07T08:00:00Z", "day": "2026-02-16", "qty": 90.0, "place": "place 0", "document": {"n": 60}}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	61	2026-12-26T05:28:47.118Z-0000	2026-12-26T05:28:47.118Z-0000	0	01a2b0d2-af0e-7000-bd81-ba1baddb6806	b47373223fc73aa4c52ff744af63c7ef	f283b857-0c01-884b-66ec-eb3c7798967d	Taken	k1	{"qty": 2}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	62	2026-12-26T05:28:47.118Z-0001	2026-12-26T05:28:47.118Z-0000	0	01a2b0d2-af0e-7001-9c57-3783e4a30d3e	c290d92df1d3c8e88d9e4410fcffb063	a9f86cb6-b9a4-aa72-0d68-1256d6389dc6	Labelled	k1	{"label": "a"}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	63	2026-12-26T05:28:47.118Z-0002	2026-12-26T05:28:47.118Z-0000	0	01a2b0d2-af0e-7002-a898-81a31ef60b1c	15a7285b8e2eaafec366930b5626d4d6	01a8eeff-01ad-d83a-ae8f-91db805e3f4d	Labelled	k1	{"label": "b"}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	64	2026-12-26T05:28:47.118Z-0003	2026-12-26T05:28:47.118Z-0000	0	01a2b0d2-af0e-7003-b5ab-8e497272cca5	c37e6367b6ed3e2b1539840681fd6136	a0ac8dfe-f291-59f8-572d-578e241d3e7b	Unlabelled	k1	{"label": "a"}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	65	2026-12-26T05:28:47.118Z-0004	2026-12-26T05:28:47.118Z-0000	0	01a2b0d2-af0e-7004-b7fc-f7b8afcf8ce9	cdcae0c1edf589c81152f37e6b24a65e	dcbdf280-c8b5-618b-6f56-a528f10d4794	Switched	k2	{"on": true}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	66	2026-12-26T05:28:47.118Z-0005	2026-12-26T05:28:47.118Z-0000	0	01a2b0d2-af0e-7005-81d2-dd4cf9904ec9	540efa081371aa1e699fc9209663d627	ff382be3-c006-a356-ca33-7cdd51bddeb0	Noted	k2	{"name": "n", "note": "é"}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	67	2026-12-26T05:28:47.118Z-0006	2026-12-26T05:28:47.118Z-0000	0	01a2b0d2-af0e-7006-adb8-63584a34f7a1	c2ee26b2cad6009f73d654f1b7488285	697531e0-2319-44f1-2f8d-46b5dd8fcf76	Gone	k3	{}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	68	2026-12-26T05:28:47.118Z-0007	2026-12-26T05:28:47.118Z-0000	0	01a2b0d2-af0e-7007-a034-b070467a6637	beb1dcd2b345334afc1fa94e356aed70	b709db74-8871-dc04-7b56-4abd400da806	Checked	k4	{"qty": 1}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	69	2026-12-26T05:28:47.118Z-0008	2026-12-26T05:28:47.118Z-0000	0	01a2b0d2-af0e-7008-ad98-9b5c395d0c20	db096900c1144ffee02280ee6bdcb8f9	e02948c6-007f-d7f7-322e-12ce7cb966ab	Moved	k5	{"qty": "no number"}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	70	2026-12-26T05:28:47.127Z-0000	2026-12-26T05:28:47.127Z-0000	0	4a82731f-c0c8-50a6-b35e-ff443a3a9192	ef9e78d863c782d76a391ee564cbff52	2dba593f-c3ae-c136-fa32-31596a0c8670	gundb.Reverted	k6	{}	{"reverts": ["01a2b0d2-aef3-7001-b1ec-5d045b1e26ce"]}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	71	2026-12-26T05:28:47.127Z-0001	2026-12-26T05:28:47.127Z-0000	0	5c7126bb-6e84-5f3c-9fae-cdef28acae28	f5c1952d82ab7ff54696828809ab2da8	98aced27-735c-5c3d-8011-5e6cd8def554	gundb.Reverted	k6	{}	{"reverts": ["01a2b0d2-aef4-7000-baa5-007659f4b751"]}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	72	2026-12-26T05:28:47.127Z-0002	2026-12-26T05:28:47.127Z-0000	0	a1a728b3-a4c6-5093-b28a-c2f670451863	5ebe93e44cd4d9c8087284712ba47538	5c66ffe8-dbad-fd21-1f72-f8216ba9c85d	gundb.Reverted	k6	{}	{"reverts": ["01a2b0d2-aef6-7003-a7c5-15e231b8718d"]}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	73	2026-12-26T05:28:47.128Z-0000	2026-12-26T05:28:47.127Z-0000	0	c0238889-44ed-50b3-9661-d4f737cb5caf	0f1035725403c93412c05c8afd42757a	98621b01-8389-95ee-21c7-6b9987b7787c	gundb.Reverted	k6	{}	{"reverts": ["01a2b0d2-aef5-7004-9eb9-830f2aeb30d8"]}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	74	2026-12-26T05:28:47.140Z-0000	2026-12-26T05:28:47.139Z-0000	0	01a2b0d2-af24-7000-990a-935489d1f3e5	da0cf66d07843ce8bd6c0ffd7c8416c8	c1944983-898b-e808-0e1e-4be8fcb9a307	Moved	k1	{"qty": 1}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	d136ed5adf32-0	1	2026-12-26T05:28:51.963Z-0002	2026-12-26T05:28:51.963Z-0002	0	01a2b0d2-c1fb-7002-9bfb-f32b9df11f94	46ab4a620ee7a141907ee438d5732628	6c764744-250d-a166-24df-4335af8318da	Moved	k1	{"qty": 100}	{}
d89e161b-12a1-43c3-8d63-95f2028e3ee4	c937429393ba-0	1	2026-12-26T05:28:51.963Z-0003	2026-12-26T05:28:51.963Z-0003	1	01a2b0d2-b1e4-7ab4-9b04-fa219cc3e5b1	c850eb47a1575df435fde06e27bdd42d	b7517d69-2974-f66b-02eb-806917adcf9f	Moved	k1	{"at": "2026-03-09T10:00:00Z", "qty": 7, "place": "boat"}	{}
d89e161b-12a1-43c3-8d63-95f2028e3ee4	c937429393ba-0	2	2026-12-26T05:28:51.963Z-0004	2026-12-26T05:28:51.963Z-0004	1	01a2b0d2-b206-724e-bf35-ceed77dbfcb3	9f14b442ca099fe402185c49e1af5546	b775fbbb-f988-3cf7-49c6-7db9b996f6b4	Moved	new	{"qty": 8, "place": "boat"}	{}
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
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	1	2026-12-26T05:28:47.190Z-0000	2026-12-26T05:28:47.185Z-0000	0	93e07f4c-cca5-5ade-b5cc-1aa82a05d6b8	837d005f4c3fc2dee7841a29195c4341	c4ddca62-517b-2aeb-0bb5-94a1d1d383a5	Inserted	1	{"id": 1, "name": "Lamp", "price": 40.00}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	2	2026-12-26T05:28:47.190Z-0001	2026-12-26T05:28:47.185Z-0000	0	fe1d6ba7-7a43-5bce-a21f-83e961d8303b	e1fec385eb96623ce22cd45afb61c9d6	3a4d19a9-3e49-b395-1ea3-ef2995f0fbad	Inserted	2	{"id": 2, "name": "Chair", "price": 90.00}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	3	2026-12-26T05:28:47.210Z-0000	2026-12-26T05:28:47.210Z-0000	0	01a2b0d2-af6a-7000-99fc-945d9c8a57a5	ce5db06307cb921f55d1ddbcc0166912	aaf10275-11a4-372a-0716-4fc9b3ba5b4e	Updated	1	{"price": 35.00}	{}
db1080d0-5fc4-4462-b0c7-135c0757bf22	68763f093512-0	4	2026-12-26T05:28:47.217Z-0000	2026-12-26T05:28:47.217Z-0000	0	01a2b0d2-af71-7000-8cc0-be38d2920110	f5181c9c1d21a5724f7d2c2f71a59461	83659dad-ea04-bca6-8bc8-ec2794213b99	Deleted	2	{}	{}
\.


--
-- Name: hlc_mark; Type: SEQUENCE SET; Schema: gundb; Owner: postgres
--

SELECT pg_catalog.setval('gundb.hlc_mark', -9105521077017968640, true);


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
-- Name: product_key_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE INDEX product_key_idx ON tracked.product USING btree (key) WHERE ((key IS NOT NULL) AND (type <> 'Updated'::text));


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

\unrestrict P5U8ivsWfUfpxIlhfl2RMsvm7zFWX9ZGKerseRHPBGSnGl8ivxKEHmmv4O52kVz

